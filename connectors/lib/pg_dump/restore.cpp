// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/restore.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include <sluice/json_writer.hpp>

#include "connectors/lib/pg_dump/dump_parser.hpp"
#include "connectors/lib/pg_dump/hidden_tables.hpp"
#include "connectors/lib/postgres/pipeline.hpp"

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

// The objects and the unique index that a rehearsed statement needs are only planned, and the sink may hold a lock.
bool is_due_to_rehearsal(const SqlError& error) {
  return is_undefined_object(error) || is_one_of(error.sqlstate(), {"42830", "42804", "55P03", "40P01"});
}

bool holds_values(const Definition& definition) {
  return definition.type == "SEQUENCE SET" || definition.type == "EXTENSION ROWS";
}

// CREATE INDEX shares its table with other builds, but ALTER TABLE locks it, and can lock its partitions.
Script script_for(const Definition& source, const std::string& statement, const Script* previous) {
  if (source.is_partitioned) return {.sql = statement};
  if (source.type == "CONSTRAINT") return {.sql = statement, .phase = "alter", .lane = source.object, .table = source.object};
  if (source.type == "INDEX") {
    const bool alters = split_lines(statement).back().starts_with("ALTER ");
    return {.sql = statement, .phase = alters ? "alter" : "create", .lane = alters ? source.indexed : source.key, .table = source.indexed};
  }
  return previous == nullptr ? Script{.sql = statement} : Script{.sql = statement, .phase = previous->phase, .lane = previous->lane};
}

}  // namespace

void StageResult::add_statement(std::string_view object, std::string_view sql, std::string_view result, std::string_view problem) {
  if (sql.ends_with(';')) sql.remove_suffix(1);
  JsonWriter item(lists_["statements"].emplace_back());
  item.begin_object().key("object").raw(json_of(object)).key("sql").raw(json_of(sql));
  item.key("result").string(result).key("problem").raw(json_of(problem)).end_object();
}

void StageResult::add_violation(std::string_view object, std::string_view hint, const Rows& values) {
  JsonWriter item(lists_["violations"].emplace_back());
  item.begin_object().key("object").raw(json_of(object)).key("hint").raw(json_of(hint)).key("values").begin_array();
  for (int i = 0; i < values.size(); ++i) item.raw(json_of(values.view(i, 0)));
  item.end_array().end_object();
}

void StageResult::add_name(const std::string& list, std::string_view name) {
  lists_[list].push_back(json_of(name));
}

std::string StageResult::json(std::string_view next) const {
  std::string text;
  JsonWriter result(text);
  result.begin_object().key("database_notes").raw(json_of(notes_));
  for (const auto& [name, list] : lists_) {
    result.key(name).begin_array();
    for (const std::string& item : list) result.raw(item);
    result.end_array();
  }
  result.key("next").raw(next).end_object();
  return text;
}

Restore::Restore(postgres::Connection& sql, ScriptRunner& runner, MoveRecords& records, SchemaDiff& diff, const Options& options,
                 StageResult& result)
    : sql_(sql),
      runner_(runner),
      records_(records),
      diff_(diff),
      options_(options),
      result_(result),
      unvalidated_(records.read("unvalidated")),
      refreshed_(records.read("refreshed")),
      has_left_out_(options.is_partial) {}

// After the first stage, a missing table could not get its rows. A partition is empty if the sink has not needed it.
bool Restore::can_have_table(const Definition& source) {
  if (source.type != "TABLE" || diff_.find(source.key) != nullptr) return true;
  const Definition* const root = diff_.find(source.root);
  if (root != nullptr ? root->is_partitioned : options_.stage == Stage::kTables) return true;
  flush();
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
  if (source.type == "SEQUENCE SET") result_.add_name("sequences", source.object);
  if (holds_values(source)) return is_present_[source.key] ? std::vector<std::string>() : std::vector{source.sql};
  // The view's tables have changed since the stage that filled it.
  if (source.type == "MATERIALIZED VIEW DATA" && options_.stage == Stage::kSwitch && !refreshed_.contains(source.key)) return {source.sql};
  std::vector<std::string> statements = diff_.statements(source);
  if (source.type == "TABLE" && options_.stage == Stage::kSwitch) reveal_table(source, diff_, statements);
  return statements;
}

// After an error, the object is still to be created, or the statement reports the same error.
void Restore::find_present_values(std::span<const Definition> rest) {
  flush();
  postgres::Pipeline queries(sql_);
  while (queries.size() < rest.size() && holds_values(rest[queries.size()])) queries.add(rest[queries.size()].query);
  const std::vector<Rows> results = queries.run_each();
  for (std::size_t i = 0; i < results.size(); ++i) is_present_[rest[i].key] = !error_of(results[i]) && results[i].empty();
}

// The tables that hold the rows of a key's table.
std::vector<std::string> Restore::tables_of(const Definition& key) {
  if (const Definition* const table = diff_.find(key.root); table != nullptr && !table->is_partitioned) return {key.object};
  flush();
  const Rows rows = sql_.query(
      "SELECT oid::regclass FROM pg_class WHERE relkind = 'r' AND oid IN (SELECT relid FROM pg_partition_tree(to_regclass($1))) ORDER BY 1",
      {key.object});
  std::vector<std::string> tables;
  tables.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) tables.push_back(rows.text(i, 0));
  return tables;
}

// A partitioned table cannot have a key that is NOT VALID. It adopts equal keys of its partitions without reading their rows.
std::string Restore::unvalidated(const Definition& key, std::string& validation) {
  const std::size_t start = key.sql.find("ADD CONSTRAINT " + key.constraint);
  if (key.type != "FK CONSTRAINT" || key.sql.ends_with(" NOT VALID;") || start == std::string::npos) return key.sql;
  // Such a key can be validated only before row security is forced.
  if (key.has_forced_policy && !sees_all_rows_)
    sees_all_rows_ = !sql_.query("SELECT FROM pg_roles WHERE rolname = current_user AND (rolsuper OR rolbypassrls)").empty();
  if (key.has_forced_policy && sees_all_rows_ != true) return key.sql;
  const std::vector<std::string> tables = tables_of(key);
  if (tables.empty()) return key.sql;
  std::string statement;
  for (const std::string& table : tables) {
    sql::append_item(statement, fmt::format("ALTER TABLE {} {} NOT VALID;", table, key.sql.substr(start, key.sql.size() - start - 1)),
                     "\n");
    sql::append_item(validation, fmt::format("ALTER TABLE {} VALIDATE CONSTRAINT {};", table, key.constraint), "\n");
  }
  if (tables.front() != key.object) validation += '\n' + key.sql;
  return statement;
}

// Clears the keys of small tables in one round trip.
void Restore::look_ahead_for_orphans(std::span<const Definition> rest) {
  constexpr std::size_t kKeysMax = 200;
  postgres::Pipeline queries(sql_);
  std::map<std::string, std::size_t> places;
  queries.add("SET statement_timeout = '100ms'");
  for (const Definition& key : rest) {
    if (key.type == "FK CONSTRAINT" && !key.query.empty() && places.size() < kKeysMax) places[key.key] = queries.add(key.query);
  }
  queries.add("SET statement_timeout = 0");
  const std::vector<Rows> results = queries.run_each();
  if (error_of(results.back())) sql_.query("SET statement_timeout = 0");
  for (const auto& [key, place] : places) may_have_orphans_[key] = error_of(results[place]) || !results[place].empty();
}

// The limit keeps the action within its own.
void Restore::find_orphans(std::span<const Definition> rest) {
  const Definition& key = rest.front();
  if (!may_have_orphans_.contains(key.key)) look_ahead_for_orphans(rest);
  if (!may_have_orphans_[key.key]) return;
  try {
    if (const Rows orphans = sql_.query("SET LOCAL statement_timeout = '200s';" + key.query); !orphans.empty())
      result_.add_violation(key.key, "Delete or correct the source's rows that refer to these missing values.", orphans);
  } catch (const SqlError& error) {
    if (error.sqlstate() == "57014") result_.add_note("The tables are too large to look for orphans before the key is validated", key.key);
  }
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
    if (source.type == "OWNER") result_.add_name("unassigned_owners", source.key);
    return true;
  }
  result_.add_statement(source.key, statement, "failed", error.what());
  return false;
}

void Restore::add(std::span<const Definition> rest) {
  const Definition& source = rest.front();
  if (holds_values(source) && !is_present_.contains(source.key)) find_present_values(rest);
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
    if (!options_.applies && options_.rehearses && source.type == "FK CONSTRAINT" && !source.query.empty()) find_orphans(rest);
    queue(source, statement, validation);
  }
}

// The later definitions are planned as if the statement had succeeded. If it fails, those that need it fail too.
void Restore::queue(const Definition& source, const std::string& statement, const std::string& validation) {
  const bool is_tried = options_.rehearses && can_try(source, diff_.find(source.key) != nullptr) && !source.has_forced_policy;
  const bool describes_previous = source.type == "COMMENT" && !scripts_.empty() && queued_.back().source + 1 == &source;
  queued_.push_back({&source, statement, options_.applies || is_tried ? std::optional(scripts_.size()) : std::nullopt});
  if (!options_.applies) {
    if (is_tried) scripts_.push_back({.sql = "SET LOCAL lock_timeout = '200ms';" + statement, .rolls_back = true});
    return;
  }
  Script script = script_for(source, statement, describes_previous ? &scripts_.back() : nullptr);
  if (!validation.empty()) script.sql += records_.set("unvalidated", source.key, validation);
  if (source.type == "MATERIALIZED VIEW DATA" && options_.stage == Stage::kSwitch) script.sql += records_.set("refreshed", source.key, "");
  if (diff_.becomes_equal(source) && source.type != "SEQUENCE SET") {
    script.sql += records_.set("created", source.key, SchemaDiff::fingerprint(source));
    Definition created = source;
    std::erase_if(created.parts, [](const Part& part) { return part.kind == "key"; });
    diff_.note_created(created);
  }
  scripts_.push_back(std::move(script));
}

void Restore::flush() {
  runner_.run(scripts_);
  for (const auto& [source, statement, script] : queued_) {
    const std::optional<SqlError> error = script ? scripts_[*script].error : std::nullopt;
    if (!error || (!options_.applies && is_due_to_rehearsal(*error))) {
      result_.add_statement(source->key, statement, options_.applies ? "done" : "planned");
    } else if (!lacks_table_) {
      lacks_table_ = !report_failure(*source, statement, *error) && options_.stage == Stage::kTables;
    }
  }
  queued_.clear();
  scripts_.clear();
}

}  // namespace sluice::pg_dump
