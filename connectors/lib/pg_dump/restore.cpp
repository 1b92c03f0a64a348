// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/restore.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "connectors/lib/pg_dump/hidden_tables.hpp"

namespace sluice::pg_dump {
namespace {

using cutover::json_of;
using postgres::Rows, postgres::SqlError;

bool is_one_of(std::string_view text, std::initializer_list<std::string_view> choices) {
  return std::ranges::count(choices, text) > 0;
}

// A table, function, object, schema or column does not exist.
bool is_undefined_object(const SqlError& error) {
  return is_one_of(error.sqlstate(), {"42P01", "42883", "42704", "3F000", "42703"});
}

// The application may do without the others, and a managed server forbids some of them.
bool guards_rows(const Definition& definition) {
  return is_one_of(definition.type, {"TABLE", "TABLE ATTACH", "SEQUENCE", "SEQUENCE SET", "DEFAULT", "INDEX", "CONSTRAINT",
                                     "CHECK CONSTRAINT", "FK CONSTRAINT", "TRIGGER", "RULE", "POLICY", "ROW SECURITY"});
}

// These read no rows and change nothing outside a transaction, so a rehearsal can run them and roll them back.
bool can_try(const Definition& definition, bool exists) {
  if (definition.type == "TABLE") return !exists;
  return !is_one_of(definition.type, {"INDEX", "INDEX ATTACH", "CONSTRAINT", "TABLE ATTACH", "MATERIALIZED VIEW DATA", "SEQUENCE SET"});
}

}  // namespace

void StageResult::add_statement(std::string_view object, std::string_view sql, std::string_view result, std::string_view problem) {
  if (sql.ends_with(';')) sql.remove_suffix(1);
  sql::append_item(
      lists_["statements"],
      fmt::format(R"({{"object":{},"sql":{},"result":"{}","problem":{}}})", json_of(object), json_of(sql), result, json_of(problem)), ",");
}

void StageResult::add_violation(std::string_view object, std::string_view hint, const Rows& values) {
  std::string list;
  for (int i = 0; i < values.size(); ++i) sql::append_item(list, json_of(values.view(i, 0)), ",");
  sql::append_item(lists_["violations"], fmt::format(R"({{"object":{},"hint":{},"values":[{}]}})", json_of(object), json_of(hint), list),
                   ",");
}

void StageResult::add_name(const std::string& list, std::string_view name) {
  sql::append_item(lists_[list], json_of(name), ",");
}

std::string StageResult::json(std::string_view next) const {
  std::string text = fmt::format(R"({{"database_notes":{})", json_of(notes_));
  for (const auto& [name, list] : lists_) text += fmt::format(R"(,"{}":[{}])", name, list);
  return text + fmt::format(R"(,"next":{}}})", next);
}

Restore::Restore(postgres::Connection& sql, MoveRecords& records, SchemaDiff& diff, const Options& options, StageResult& result)
    : sql_(sql),
      records_(records),
      diff_(diff),
      options_(options),
      result_(result),
      unvalidated_(records.read("unvalidated")),
      has_left_out_(options.is_partial) {}

// After the first stage, a missing table could not get its rows. A partition is empty if the sink has not needed it.
bool Restore::can_have_table(const Definition& source) {
  if (source.type != "TABLE" || diff_.find(source.key) != nullptr) return true;
  const Definition* const root = diff_.find(source.root);
  if (root != nullptr ? root->is_partitioned : options_.stage == Stage::kTables) return true;
  has_left_out_ = true;
  if (root != nullptr) {
    result_.add_note("The target's table is not partitioned", source.key);
  } else {
    result_.add_statement(source.key, source.sql, "failed", "the table is newer than the copy of the rows");
  }
  return false;
}

std::vector<std::string> Restore::plan(const Definition& source) {
  if (source.stage > options_.stage || unvalidated_.contains(source.key) || !can_have_table(source)) return {};
  if (source.type != "SEQUENCE SET" && source.type != "EXTENSION ROWS") {
    std::vector<std::string> statements = diff_.statements(source);
    if (source.type == "TABLE" && options_.stage == Stage::kSwitch) reveal_table(source, diff_, statements);
    return statements;
  }
  if (source.type == "SEQUENCE SET") result_.add_name("sequences", source.object);
  try {
    if (sql_.query(source.query).empty()) return {};
  } catch (const SqlError&) {  // NOLINT(bugprone-empty-catch): the object is still to be created, or the statement reports the same error
  }
  return {source.sql};
}

// A partitioned table cannot have a key that is NOT VALID. It adopts equal keys of its partitions without reading their rows.
std::string Restore::unvalidated(const Definition& key, std::string& validation) {
  const std::size_t start = key.sql.find("ADD CONSTRAINT " + key.constraint);
  if (key.type != "FK CONSTRAINT" || key.sql.ends_with(" NOT VALID;") || start == std::string::npos) return key.sql;
  // Such a key can be validated only before row security is forced.
  if (key.has_forced_policy && sql_.query("SELECT FROM pg_roles WHERE rolname = current_user AND (rolsuper OR rolbypassrls)").empty())
    return key.sql;
  const Rows tables = sql_.query(
      "SELECT oid::regclass FROM pg_class WHERE relkind = 'r' "
      "AND (oid = to_regclass($1) OR oid IN (SELECT relid FROM pg_partition_tree(to_regclass($1)))) ORDER BY 1",
      {key.object});
  if (tables.empty()) return key.sql;
  std::string statement;
  for (int i = 0; i < tables.size(); ++i) {
    sql::append_item(
        statement, fmt::format("ALTER TABLE {} {} NOT VALID;", tables.view(i, 0), key.sql.substr(start, key.sql.size() - start - 1)), "\n");
    sql::append_item(validation, fmt::format("ALTER TABLE {} VALIDATE CONSTRAINT {};", tables.view(i, 0), key.constraint), "\n");
  }
  if (tables.view(0, 0) != key.object) validation += '\n' + key.sql;
  return statement;
}

// The limit keeps the action within its own.
void Restore::find_orphans(const Definition& key) {
  try {
    if (const Rows orphans = sql_.query("SET LOCAL statement_timeout = '200s';" + key.query); !orphans.empty())
      result_.add_violation(key.key, "Delete or correct the source's rows that refer to these missing values.", orphans);
  } catch (const SqlError& error) {
    if (error.sqlstate() == "57014") result_.add_note("The tables are too large to look for orphans before the key is validated", key.key);
  }
}

void Restore::rehearse(const Definition& source, const std::string& statement) {
  if (source.type == "FK CONSTRAINT" && !source.query.empty()) find_orphans(source);
  try {
    if (can_try(source, diff_.find(source.key) != nullptr) && !source.has_forced_policy)
      sql_.query("BEGIN; SET LOCAL lock_timeout = '200ms';" + statement + " ROLLBACK");
  } catch (const SqlError& error) {
    if (PQtransactionStatus(sql_.get()) != PQTRANS_IDLE) sql_.query("ROLLBACK");
    // The objects and the unique index that it needs are only planned, and the sink may hold a lock.
    if (!is_undefined_object(error) && !is_one_of(error.sqlstate(), {"42830", "42804", "55P03", "40P01"})) {
      report_failure(source, statement, error);
      return;
    }
  }
  result_.add_statement(source.key, statement, "planned");
}

bool Restore::report_failure(const Definition& source, const std::string& statement, const SqlError& error) {
  const bool is_forbidden = error.sqlstate() == "42501" || (source.type == "EXTENSION" && is_one_of(error.sqlstate(), {"58P01", "0A000"}));
  const bool names_role = is_one_of(source.type, {"OWNER", "ACL", "DEFAULT ACL"});
  const bool is_not_partitioned = source.type.ends_with(" ATTACH") && is_one_of(error.sqlstate(), {"42P17", "42809"});
  const bool lacks_dependency =
      (is_undefined_object(error) || is_not_partitioned) && (names_role || (has_left_out_ && source.type != "POLICY"));
  if ((is_forbidden && !guards_rows(source) && !statement.starts_with("REVOKE ")) || (lacks_dependency && source.type != "TABLE")) {
    has_left_out_ = has_left_out_ || (!names_role && source.type != "COMMENT");
    const bool lacks_role = names_role && error.sqlstate() == "42704";
    result_.add_note(is_forbidden || lacks_role ? error.what() : "It needs an object that is not carried over", source.key);
    return true;
  }
  result_.add_statement(source.key, statement, "failed", error.what());
  return false;
}

bool Restore::run(const Definition& source) {
  // The comment of a key follows it directly.
  const bool waits_for_key = std::exchange(follows_pending_key_, source.is_partitioned && unvalidated_.contains(source.key));
  for (std::string statement : plan(source)) {
    if (waits_for_key && source.type == "COMMENT" && source.sql.starts_with("COMMENT ON CONSTRAINT ") && options_.applies) {
      sql_.query(records_.set("unvalidated", source.key, statement));
      continue;
    }
    std::string validation;
    if (options_.defers_validation && source.type == "FK CONSTRAINT") statement = unvalidated(source, validation);
    follows_pending_key_ = source.is_partitioned && !validation.empty();
    if (!options_.applies) {
      options_.rehearses ? rehearse(source, statement) : result_.add_statement(source.key, statement, "planned");
      continue;
    }
    const bool is_recorded = diff_.becomes_equal(source) && source.type != "SEQUENCE SET";
    try {
      sql_.query(statement + (is_recorded ? records_.set("created", source.key, SchemaDiff::fingerprint(source)) : "") +
                 (validation.empty() ? "" : records_.set("unvalidated", source.key, validation)));
    } catch (const SqlError& error) {
      // No row may be loaded without its table.
      if (!report_failure(source, statement, error) && options_.stage == Stage::kTables) return false;
      continue;
    }
    result_.add_statement(source.key, statement, "done");
    if (is_recorded) {
      Definition created = source;
      std::erase_if(created.parts, [](const Part& part) { return part.kind == "key"; });
      diff_.note_created(created);
    }
  }
  return true;
}

}  // namespace sluice::pg_dump
