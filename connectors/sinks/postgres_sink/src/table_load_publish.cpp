// SPDX-License-Identifier: Apache-2.0
// The transaction in which TableLoad changes its targets.
#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "connectors/lib/postgres/private_table.hpp"
#include "dependent_views.hpp"
#include "table_load.hpp"

namespace sluice::postgres {
namespace {

using sql::LoadedTable, sql::LoadMode, sql::LoadState;

// The columns of each foreign key from the table to one of these that no index serves. A small table needs none.
constexpr const char* kUnindexedReferences = R"(
    SELECT (SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (conkey))
    FROM pg_constraint JOIN pg_class c ON c.oid = conrelid
    WHERE c.oid = $1::regclass AND confrelid = ANY ({})
      AND greatest(pg_relation_size(c.oid), (SELECT sum(pg_relation_size(relid)) FROM pg_partition_tree(c.oid))) > 256 * 1024
      AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisvalid AND indpred IS NULL
                        AND (indkey::int2[])[0:cardinality(conkey) - 1] @> conkey))";

// The tables other than these whose rows change with a DELETE from the table.
constexpr const char* kCascadingChildren = R"(
    WITH own AS (SELECT $1::regclass::oid UNION SELECT relid FROM pg_partition_tree($1::regclass)),
      replaced AS (SELECT unnest({0}) UNION SELECT relid FROM unnest({0}) t, pg_partition_tree(t))
    SELECT conrelid::regclass FROM pg_constraint
    WHERE confrelid IN (TABLE own) AND conrelid NOT IN (TABLE replaced) AND confdeltype IN ('c', 'n', 'd'))";

// An index cannot be dropped while a trigger is pending.
constexpr const char* kMayIndexBriefly = R"(pg_has_role(relowner, 'USAGE') AND has_schema_privilege(relnamespace, 'CREATE')
    AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND tginitdeferred AND tgtype & 8 = 8))";

constexpr const char* kMayTruncateAmong = R"(has_table_privilege(oid, 'TRUNCATE')
    AND NOT EXISTS (SELECT FROM pg_constraint WHERE confrelid = c.oid AND conrelid <> ALL ({}) AND conparentid = 0)
    AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND NOT tgisinternal AND tgtype & 8 = 8))";

// For a lookup of each row. The statistics do not describe a table that this transaction fills or empties.
constexpr const char* kPreferIndexes = "SET LOCAL enable_seqscan = off; SET LOCAL jit = off";

// The server checks foreign keys at the end of a statement, so one statement can change tables that refer to each other.
std::string as_one_statement(const std::vector<std::string>& statements) {
  std::string earlier;
  for (std::size_t i = 1; i < statements.size(); ++i) append_item(earlier, fmt::format("sluice_{} AS ({})", i, statements[i - 1]));
  return earlier.empty() ? statements.back() : fmt::format("WITH {} {}", earlier, statements.back());
}

}  // namespace

std::string TableLoad::target_ids(const Loads& loads) {
  std::string names;
  for (const TableLoad* const each : loads) append_item(names, string_literal(each->qualified(each->target())));
  return fmt::format("ARRAY[{}]::regclass[]::oid[]", names);
}

void TableLoad::check_no_cascade(const Loads& replaced) {
  const Rows children = sql_.query(fmt::format(kCascadingChildren, target_ids(replaced)), {qualified(target())});
  if (!children.empty() && has_rows(target()).value_or(true)) refuse_cascade(children.view(0, 0));
}

void TableLoad::create_schema() {
  if (sql_.query("SELECT to_regnamespace($1)", {quote(schema_)}).is_null(0, 0))
    sql_.query("SELECT pg_advisory_xact_lock(hashtext('sluice_ddl')); CREATE SCHEMA IF NOT EXISTS " + quote(schema_));
}

void TableLoad::open_target() {
  if ((load().mode == LoadMode::kReplace || load().mode == LoadMode::kUpsert) && holds(target(), "relkind IN ('r', 'p')"))
    sql_.query(fmt::format("LOCK {} IN SHARE ROW EXCLUSIVE MODE", own_rows(target())));
  opened_.table = read(target());
  check_may_fill(opened_.table);
}

void TableLoad::open_staging(std::optional<std::uint64_t> rows) {
  if (!rows) {
    opened_.plan = plan_for(opened_.table);
    return;
  }
  opened_.staged = read(staging(), /*with_key=*/false);
  opened_.plan = plan_for(opened_.table, opened_.staged);
  // The offset commits with the rows, so it counts them without a scan, unless the table was left alone between two runs.
  const std::string offset = fmt::format("SELECT FROM {} WHERE next_offset = {}", qualified(staging("_offsets")), *rows);
  if (!is_renamed() || load().resumed || sql_.query(offset).empty())
    sql::check_loaded_rows(sql_.query("SELECT count(*) FROM " + qualified(staging())).number(0, 0), *rows);
}

// The server looks for the children of each deleted row, which takes quadratic time without an index.
bool TableLoad::delete_rows(const Family& family) {
  const Loads loads = sql::flattened(family);
  const std::string ids = target_ids(loads);
  std::string creations;
  std::string indexes;
  bool lacks_index = false;
  bool may_truncate = true;
  for (TableLoad* const each : loads) {
    const std::string table = each->qualified(each->target());
    const Rows keys = sql_.query(fmt::format(kUnindexedReferences, ids), {table});
    may_truncate = may_truncate && each->holds(each->target(), fmt::format(kMayTruncateAmong, ids));
    if (!keys.empty() && !each->holds(each->target(), kMayIndexBriefly)) {
      lacks_index = true;
      continue;
    }
    for (int i = 0; i < keys.size(); ++i) {
      const std::string index = each->staging(fmt::format("_index{}", i));
      creations += fmt::format("CREATE INDEX {} ON {} ({}); ", quote(index), table, keys.view(i, 0));
      append_item(indexes, each->qualified(index));
    }
  }
  if (lacks_index && may_truncate) return false;
  if (!creations.empty()) sql_.query(creations + kPreferIndexes);
  for (const Loads& cycle : Family(family.rbegin(), family.rend())) {
    std::vector<std::string> deletions;
    deletions.reserve(cycle.size());
    for (TableLoad* const each : cycle) deletions.push_back("DELETE FROM " + each->own_rows(each->target()));
    sql_.query(as_one_statement(deletions));
  }
  if (!indexes.empty()) sql_.query("DROP INDEX " + indexes);
  return std::ranges::none_of(loads, [](TableLoad* each) { return each->has_rows(each->target()).value_or(false); });
}

// After a TRUNCATE, a reader with an older snapshot sees no rows at all. It is used only where DELETE is forbidden, slow or incomplete,
// and must then name the whole family.
void TableLoad::empty_targets(const Family& family) {
  const Loads loads = sql::flattened(family);
  const auto hides_rows = [](TableLoad* each) { return each->holds(each->target(), "row_security_active(oid)"); };
  const auto may_have_rows = [&](TableLoad* each) {
    return each->opened_.table.exists && (each->has_rows(each->target()).value_or(true) || hides_rows(each));
  };
  if (std::ranges::none_of(loads, may_have_rows)) return;
  for (TableLoad* const each : loads) each->check_no_cascade(loads);
  sql_.query("SAVEPOINT sluice_delete");
  try {
    if (std::ranges::none_of(loads, hides_rows) && delete_rows(family)) return;
  } catch (const SqlError& error) {
    if (error.sqlstate() == "23503") sql::refuse_load(error.what(), "Pass --upsert in place of --replace.");
    // No privilege, a publication without a replica identity, or a trigger.
    if (error.sqlstate() != "42501" && error.sqlstate() != "55000" && error.sqlstate() != "P0001") throw;
  }
  sql_.query("ROLLBACK TO sluice_delete");
  std::string tables;
  for (TableLoad* const each : loads) append_item(tables, each->own_rows(each->target()));
  sql_.query("TRUNCATE " + tables);
}

void TableLoad::record_files() {
  if (!records_files_) return;
  const std::vector<std::string> statements = ledger(target()).statements(load().ledger, load().starts_empty() || !opened_.table.exists);
  if (statements.empty()) return;
  try {
    sql_.query(fmt::format("SAVEPOINT sluice_files; {}; RELEASE sluice_files", fmt::join(statements, "; ")));
  } catch (const SqlError& error) {
    // For example, the database's encoding lacks a character of a file's name.
    if (load().ledger.is_required || is_passing_fault(error)) throw;
    sql_.query("ROLLBACK TO sluice_files");
  }
}

void TableLoad::alter_column(const Planned& column, const Type& type) {
  const std::string table = qualified(target());
  if (column.existing) {
    const DependentViews views = DependentViews::of(sql_, table, column.name);
    if (!views.are_replaceable)
      sql::refuse_load(fmt::format("column {} needs the type {}, but is used by {}", column.name, type_name(type), views.names));
    sql_.query(fmt::format("{0}ALTER TABLE {1} ALTER {2} TYPE {3} USING {5}::text::{3}; {4}", views.drop, table, column.quoted,
                           type_name(type), views.create, column.settles ? fmt::format("nullif({}, '')", column.quoted) : column.quoted));
  } else {
    sql_.query(fmt::format("ALTER TABLE {} ADD {} {}", table, column.quoted, type_name(type)));
  }
  if (const std::string note = type_note(target(), column, type); !note.empty()) sql_.query(note);
}

sql::UntypedColumns TableLoad::inspect_untyped(const std::string& table, const std::vector<std::string>& columns) {
  if (!holds(table, "relkind IN ('r', 'p') AND pg_has_role(relowner, 'USAGE')")) return {};
  std::vector<std::string> kept = sql::ValueSearch{ledger(table).select, qualified(table)}.filled(columns);
  const Rows used = sql_.query(R"(
      SELECT attname, false FROM pg_attribute JOIN pg_constraint ON contype IN ('c', 'f')
        AND ((conrelid = attrelid AND attnum = ANY (conkey)) OR (confrelid = attrelid AND attnum = ANY (confkey)))
      WHERE attrelid = $1::regclass
      UNION SELECT attname, true FROM pg_attribute JOIN pg_depend ON refobjid = attrelid AND refobjsubid = attnum
      WHERE attrelid = $1::regclass AND classid = 'pg_rewrite'::regclass)",
                               {qualified(table)});
  for (int i = 0; i < used.size(); ++i) {
    const std::string name = used.text(i, 0);
    if (std::ranges::count(columns, name) == 0) continue;
    if (!used.flag(i, 1) || !DependentViews::of(sql_, qualified(table), name).are_replaceable) kept.push_back(name);
  }
  return {.may_alter = true, .kept = std::move(kept)};
}

void TableLoad::settle_column(const Planned& column, const Type& type) {
  const std::string table = qualified(target());
  if (type_name(type) == "text") {
    sql_.query(type_note(target(), column, type));
    return;
  }
  sql_.query("LOCK " + table);
  sql::ValueSearch{ledger(target()).select, table}.check_empty(column.name);
  try {
    alter_column(column, type);
  } catch (const SqlError& error) {
    if (is_passing_fault(error)) throw;
    sql::refuse_first_type(column.name, error.what());
  }
}

void TableLoad::prepare_target() {
  const LoadedTable& table = opened_.table;
  if (is_renamed()) {
    sql_.enqueue(fmt::format("ALTER TABLE {} RENAME TO {}", qualified(staging()), quote(target())));
    mark_as_ours(opened_.staged);
    return grant_default_privileges(sql_, qualified(target()));
  }
  if (!table.exists) sql_.query(fmt::format("CREATE TABLE {} ()", qualified(target())));
  bool is_altered = false;
  for (const Planned& column : opened_.plan) {
    if (!column.new_type || (column.existing && !column.settles && column.existing->native == type_name(*column.new_type))) continue;
    column.settles ? settle_column(column, *column.new_type) : alter_column(column, *column.new_type);
    is_altered = true;
  }
  if (!table.exists && !load().key.empty())
    sql_.query(fmt::format("ALTER TABLE {} ADD PRIMARY KEY ({})", qualified(target()), list(key_of(opened_.plan))));
  if (is_altered && (table.is_ours || !table.exists)) mark_as_ours(read(target(), /*with_key=*/false));
}

// An upsert avoids ON CONFLICT, so that it needs neither a unique index nor a value for every required column.
std::vector<std::string> TableLoad::copying_statements() {
  std::vector<std::string> statements;
  if (!opened_.staged.exists || is_renamed()) return statements;
  const Plan& plan = opened_.plan;
  const std::string staged = qualified(staging());
  std::string filter;
  if (load().mode == LoadMode::kUpsert) {
    const std::string same_key = list(key_of(plan), "t.{0} = s.{0}", " AND ");
    sql_.query(fmt::format(R"(ANALYZE {0};
        DELETE FROM {0} s USING (SELECT {1}, max({2}) AS {2} FROM {0} GROUP BY {1} HAVING count(*) > 1) t WHERE {3} AND s.{2} < t.{2})",
                           staged, list(key_of(plan)), sql::kLoadOrder, same_key));
    Plan assigned = plan;
    const Rows fixed =
        sql_.query("SELECT attname FROM pg_attribute WHERE attrelid = $1::regclass AND attidentity = 'a'", {qualified(target())});
    for (int i = 0; i < fixed.size(); ++i) std::erase_if(assigned, [&](const Planned& column) { return column.name == fixed.view(i, 0); });
    const std::string rows = own_rows(target());
    if (!assigned.empty())
      statements.push_back(fmt::format("UPDATE {} t SET {} FROM {} s WHERE {}", rows, list(assigned, "{0} = s.{0}"), staged, same_key));
    filter = fmt::format(" WHERE NOT EXISTS (SELECT FROM {} t WHERE {})", rows, same_key);
  }
  if (is_ordered(opened_.staged)) filter += fmt::format(" ORDER BY {}", sql::kLoadOrder);
  statements.push_back(fmt::format("INSERT INTO {0} ({1}) OVERRIDING SYSTEM VALUE SELECT {1} FROM {2} s{3}", qualified(target()),
                                   list(plan), staged, filter));
  return statements;
}

void TableLoad::copy_rows(const Loads& cycle) {
  std::vector<std::vector<std::string>> of_tables;
  of_tables.reserve(cycle.size());
  for (TableLoad* const each : cycle) of_tables.push_back(each->copying_statements());
  std::vector<std::string> statements = sql::flattened(of_tables);
  if (cycle.size() > 1 && !statements.empty()) statements = {as_one_statement(statements)};
  for (const std::string& statement : statements) sql_.query(statement);
}

void TableLoad::publish_unpublished(sql::LoadGroup& group, Loads loads) {
  group.for_each(loads, [&](TableLoad& each) {
    if (!group.rows_of(each)) each.create_schema();
    each.records_files_ = each.uses_ledger();
  });
  // Two groups lock their common tables in the same order.
  std::ranges::sort(loads, {}, [](const TableLoad* each) { return each->qualified(each->target()); });
  for (TableLoad* const each : loads) each->lock(each->target());
  sql_.begin();
  group.for_each(loads, [&](TableLoad& each) {
    each.open_target();
    each.open_staging(group.rows_of(each));
  });
  for (const Family& family : sql::load_families(loads)) {
    const Loads related = sql::flattened(family);
    group.for_each(Loads(related.rbegin(), related.rend()), [](TableLoad& each) { each.record_files(); });
    if (related.front()->load().mode == LoadMode::kReplace) group.together(related, [&] { empty_targets(family); });
    group.for_each(related, [](TableLoad& each) { each.prepare_target(); });
    for (const Loads& cycle : family) group.together(cycle, [&] { copy_rows(cycle); });
  }
  std::vector<std::pair<std::string, std::string>> markers;
  for (const TableLoad* const each : loads) {
    if (each->opened_.staged.exists) markers.emplace_back(each->qualified(each->staging("_done")), "()");
  }
  sql_.query(create_tables_to_make_private(sql_, markers, /*is_unlogged=*/true) + "COMMIT");
}

void TableLoad::publish(sql::LoadGroup& group) {
  Loads loads = group.loads<TableLoad>();
  try {
    std::erase_if(loads, [](TableLoad* each) { return each->lock_staging() == LoadState::kPublished; });
    if (!loads.empty()) publish_unpublished(group, loads);
  } catch (const SqlError& error) {
    // The server reports a full lock table as a lack of memory.
    if (error.sqlstate() == "53200" && loads.size() > 1) group.mark_too_large();
    if (is_passing_fault(error) && !group.is_too_large()) throw;
    sql::refuse_load(error.what(), error.sqlstate().starts_with("23") ? sql::kBadRowsHint : "");
  }
}

std::string TableLoad::begin_direct() {
  sql_.set_up(Workload::kLoad);
  try {
    lock(staging());
    records_files_ = uses_ledger();
    lock(target());
    sql_.begin();
    open_target();
    record_files();
    opened_.plan = plan_for(opened_.table);
    if (load().mode == LoadMode::kReplace) empty_targets(Family(1, Loads{this}));
    // Without a plan, the session creates a missing table.
    if (opened_.table.exists || load().has_plan()) prepare_target();
    if (load().mode == LoadMode::kUpsert) sql_.query(kPreferIndexes);
    return sql_.query("SELECT pg_current_xact_id()").text(0, 0);
  } catch (const SqlError& error) {
    sql::refuse_load(error.what());
  }
}

}  // namespace sluice::postgres
