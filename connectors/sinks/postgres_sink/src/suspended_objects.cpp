// SPDX-License-Identifier: Apache-2.0
#include "suspended_objects.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "connectors/lib/sql/mirror/mirror_target.hpp"

namespace sluice::postgres {
namespace {

// A key's columns may have been renamed or dropped, so it is rebuilt from their numbers. Those are invalid in a database that was restored
// from a dump. Partitions come before their parents.
constexpr const char* kListSuspended = R"(
    SELECT relation::text, kind, name, CASE WHEN has_numbers THEN format('ADD CONSTRAINT %I %s%s', name, {head}, parts->>'options')
        ELSE action END,
      CASE WHEN comment IS NOT NULL THEN format('; COMMENT ON CONSTRAINT %I ON %s IS %L', name, relation, comment) END, validates,
      c.relkind = 'p',
      c.oid IS NULL OR restored AND NOT has_key OR CASE kind
        WHEN 'trigger' THEN NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = relation AND tgname = name)
        WHEN 'rule' THEN NOT EXISTS (SELECT FROM pg_rewrite WHERE ev_class = relation AND rulename = name)
        WHEN 'foreign key' THEN NOT EXISTS (SELECT FROM pg_class WHERE oid = parent) OR has_numbers AND EXISTS (
          SELECT FROM pg_attribute WHERE attisdropped AND (attrelid = relation AND attnum = ANY ((parts->>'columns')::int2[])
            OR attrelid = parent AND attnum = ANY ((parts->>'parent_columns')::int2[]))) END,
      has_key, format('(relation::oid, kind, name) = (%L, %L, %L)', relation::oid, kind, name),
      (SELECT inhparent::regclass FROM pg_inherits WHERE inhrelid = relation AND c.relispartition), parent::text,
      (SELECT string_agg(format('ALTER TABLE %s NO FORCE ROW LEVEL SECURITY; ', oid::regclass), '')
       FROM forced WHERE oid IN (relation, parent)),
      (SELECT string_agg(format('; ALTER TABLE %s FORCE ROW LEVEL SECURITY', oid::regclass), '')
       FROM forced WHERE oid IN (relation, parent))
    FROM {suspended} s LEFT JOIN pg_class c ON c.oid = relation,
      coalesce(parts->>'tables' = relation::oid || ' ' || parent::oid, false) has_numbers,
      LATERAL (SELECT kind = 'foreign key' AND EXISTS (
        SELECT FROM pg_constraint WHERE conrelid = relation AND conname = name AND contype = 'f') AS has_key) k
    WHERE {selection} ORDER BY (SELECT count(*) FROM pg_partition_ancestors(c.oid)) DESC, kind DESC, 1, name)";

// The validation of a key would see only the rows that the policies show to the owner.
constexpr const char* kForcedTables =
    "WITH forced AS (SELECT oid FROM pg_class WHERE relforcerowsecurity AND pg_has_role(relowner, 'USAGE') AND row_security_active(oid))";

std::string restore_lock_id(const Context& context) {
  return fmt::format("hashtext('sluice_suspended'), hashtext({})", string_literal(context.connector_key()));
}

}  // namespace

struct SuspendedObjects::Object {
  std::string table;  // quoted, like the other tables
  std::string kind;
  std::string name;
  std::string action;
  std::string comment;  // a further statement
  bool validates = false;
  bool is_partitioned = false;
  bool is_obsolete = false;  // it, its table or one of its columns was dropped
  bool has_key = false;      // the table has a foreign key of this name
  std::string record;        // the condition that selects it
  std::string partition_of;
  std::string parent;  // of a foreign key
  std::string show_rows;
  std::string hide_rows;

  [[nodiscard]] std::string forget() const { return fmt::format("DELETE FROM {} WHERE {}", sql::kSuspendedTable, record); }
  [[nodiscard]] bool is_key() const { return kind == "foreign key"; }
  [[nodiscard]] std::string label() const { return fmt::format("{}{} of table {}", kind, name.empty() ? "" : ' ' + quote(name), table); }
  [[nodiscard]] std::string statement(bool is_valid) const {
    if (!is_key()) return fmt::format("ALTER TABLE ONLY {} {}", table, action);
    return fmt::format("ALTER TABLE {} {}{}{}", table, action, is_valid ? "" : " NOT VALID", comment);
  }
};

bool has_suspended_table(Connection& sql) {
  return sql.read(kHasSuspendedTable).flag(0, 0);
}

std::string foreign_key_head_sql(std::string_view table, std::string_view columns, std::string_view parent,
                                 std::string_view parent_columns) {
  constexpr const char* kNames =
      "(SELECT string_agg(quote_ident(attname), ', ' ORDER BY place) FROM unnest({1}) WITH ORDINALITY u (number, place) "
      "JOIN pg_attribute ON attrelid = {0} AND attnum = number)";
  return fmt::format("format('FOREIGN KEY (%s) REFERENCES %s(%s)', {}, {}::regclass, {})", fmt::format(kNames, table, columns), parent,
                     fmt::format(kNames, parent, parent_columns));
}

std::string SuspendedObjects::guard_sql(const Context& context) {
  return fmt::format("SELECT pg_advisory_xact_lock_shared({})", restore_lock_id(context));
}

// A record commits together with its connector's state.
std::string SuspendedObjects::selection() {
  if (sql_.query("SELECT to_regclass($1)", {std::string(sql::kTablesTable)}).is_null(0, 0)) return "true";
  return fmt::format("(s.connector = {} OR NOT EXISTS (SELECT FROM {} t WHERE t.connector = s.connector))",
                     string_literal(context_.connector_key()), sql::kTablesTable);
}

std::vector<SuspendedObjects::Object> SuspendedObjects::list() {
  const std::string head = foreign_key_head_sql("relation", "(parts->>'columns')::int2[]", "parent", "(parts->>'parent_columns')::int2[]");
  const Rows rows =
      sql_.query(kForcedTables + fmt::format(fmt::runtime(kListSuspended), fmt::arg("head", head),
                                             fmt::arg("suspended", sql::kSuspendedTable), fmt::arg("selection", selection())));
  std::vector<Object> objects;
  objects.reserve(static_cast<std::size_t>(rows.size()));
  for (int i = 0; i < rows.size(); ++i) {
    objects.push_back({.table = rows.text(i, 0),
                       .kind = rows.text(i, 1),
                       .name = rows.text(i, 2),
                       .action = rows.text(i, 3),
                       .comment = rows.text(i, 4),
                       .validates = rows.flag(i, 5),
                       .is_partitioned = rows.flag(i, 6),
                       .is_obsolete = rows.flag(i, 7),
                       .has_key = rows.flag(i, 8),
                       .record = rows.text(i, 9),
                       .partition_of = rows.text(i, 10),
                       .parent = rows.text(i, 11),
                       .show_rows = rows.text(i, 12),
                       .hide_rows = rows.text(i, 13)});
  }
  return objects;
}

std::string SuspendedObjects::attempt(const std::string& statements) {
  try {
    sql_.query_without_timeout(statements);
    return "";
  } catch (const SqlError& error) {
    if (PQstatus(sql_.get()) == CONNECTION_BAD) throw;
    return error.what();
  }
}

SuspendedObjects::Problems SuspendedObjects::restore() {
  // The first transaction of a killed sink can still be committing.
  sql_.enqueue(fmt::format("SELECT pg_advisory_lock({})", restore_lock_id(context_)));
  sql_.enqueue_sync();
  Problems problems;
  for (const Object& object : has_suspended_table(sql_) ? list() : std::vector<Object>()) {
    const bool is_left = object.is_key() && !object.is_obsolete && (object.validates || object.is_partitioned);
    const bool is_missing = !object.is_obsolete && !object.has_key && !(object.is_key() && object.is_partitioned);
    std::string statements = is_missing ? object.statement(/*is_valid=*/false) : "";
    if (!is_left) {
      append_item(statements, object.forget(), "; ");
    } else if (is_missing) {
      statements += fmt::format("; UPDATE {} SET restored = true WHERE {}", sql::kSuspendedTable, object.record);
    }
    if (statements.empty()) continue;
    if (const std::string error = attempt(statements); !error.empty()) {
      problems.push_back({.text = fmt::format("cannot restore {}: {}", object.label(), error),
                          .hint = fmt::format("Remove the cause, and run {} on the target.", object.statement(object.validates))});
    }
  }
  sql_.query(fmt::format("SELECT pg_advisory_unlock({})", restore_lock_id(context_)));
  return problems;
}

// A partitioned table adopts the valid keys of its partitions without reading them.
SuspendedObjects::Problems SuspendedObjects::validate(std::uint64_t deadline_ns) {
  Problems problems;
  std::set<std::pair<std::string, std::string>> unready;  // partitioned tables, each with the parent of a key that a partition lacks
  for (const Object& object : has_suspended_table(sql_) ? list() : std::vector<Object>()) {
    if (!object.is_key()) continue;
    const std::string statement = object.has_key ? fmt::format("ALTER TABLE {} VALIDATE CONSTRAINT {}", object.table, quote(object.name))
                                                 : object.statement(object.validates);
    std::string limit;
    if (deadline_ns != SLUICE_NO_DEADLINE)
      limit = fmt::format("SET LOCAL statement_timeout = {}; ",
                          1 + ((deadline_ns - std::min(deadline_ns, context_.monotonic_ns())) / 1'000'000));
    std::string error;
    if (object.is_obsolete || (object.has_key && !object.validates)) {
      error = attempt(object.forget());
    } else if (unready.contains({object.table, object.parent})) {
      error = "the key of a partition is not valid";
    } else if (!object.has_key && !object.is_partitioned) {
      error = "it is not restored";
    } else {
      error = attempt(fmt::format("{}{}{}{}; {}", limit, object.show_rows, statement, object.hide_rows, object.forget()));
    }
    if (error.empty()) continue;
    unready.emplace(object.partition_of, object.parent);
    problems.push_back({.text = fmt::format("cannot validate {}: {}", object.label(), error),
                        .hint = fmt::format("Correct any rows that violate the key, and run {}{}{} on the target.", object.show_rows,
                                            statement, object.hide_rows)});
  }
  return problems;
}

std::string SuspendedObjects::summary() {
  if (!has_suspended_table(sql_)) return "";
  return sql_
      .query(fmt::format(R"(
          SELECT string_agg(CASE WHEN kind = 'row security' THEN format('the forced row security of %s table', n)
            ELSE n || ' ' || kind END || CASE WHEN n > 1 THEN 's' ELSE '' END, ', ' ORDER BY kind)
          FROM (SELECT kind, count(*) AS n FROM {} s WHERE {} AND NOT restored AND NOT EXISTS (
            SELECT FROM pg_constraint WHERE conrelid = relation AND conname = name AND contype = 'f') GROUP BY kind) counts)",
                         sql::kSuspendedTable, selection()))
      .text(0, 0);
}

}  // namespace sluice::postgres
