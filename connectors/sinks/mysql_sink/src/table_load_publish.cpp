// SPDX-License-Identifier: Apache-2.0
// The statements with which TableLoad changes its targets.
#include <mysqld_error.h>

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "table_load.hpp"

namespace sluice::mysql_sink {
namespace {

using sql::LoadedTable, sql::LoadMode, sql::LoadState;

constexpr const char* kUpsertInsteadHint = "Pass --upsert in place of --replace.";

}  // namespace

bool TableLoad::check_references(const Loads& replaced) {
  const Connection::Rows keys = sql_.query(
      fmt::format("SELECT table_name, delete_rule, constraint_schema = DATABASE() FROM information_schema.referential_constraints "
                  "WHERE unique_constraint_schema = DATABASE() AND referenced_table_name = {}",
                  sql_.literal(target())));
  bool has_own = false;
  bool has_other = false;
  for (const auto& key : keys) {
    const auto is_child = [&](const TableLoad* each) { return key.at(2) == "1" && each->target() == key[0]; };
    has_own = has_own || is_child(this);
    if (std::ranges::any_of(replaced, is_child)) continue;
    has_other = true;
    if (key[1] != "RESTRICT" && key[1] != "NO ACTION" && has_rows(target()).value_or(true)) refuse_cascade(key[0]);
  }
  return has_own && !has_other;
}

void TableLoad::check_foreign_keys(const Loads& cycle, const char* hint) {
  std::string names;
  for (const TableLoad* const each : cycle) sql::append_item(names, sql_.literal(each->target()));
  const Connection::Rows columns = sql_.query(fmt::format(R"(
      SELECT table_schema, table_name, constraint_name, referenced_table_schema, referenced_table_name, column_name, referenced_column_name
      FROM information_schema.key_column_usage
      WHERE referenced_table_name IS NOT NULL AND ((table_schema = DATABASE() AND table_name IN ({0}))
        OR (referenced_table_schema = DATABASE() AND referenced_table_name IN ({0}))))",
                                                          names));
  struct Conditions {
    std::string joins;
    std::string is_orphan;
  };
  std::map<std::vector<std::string>, Conditions> keys;
  for (const auto& column : columns) {
    Conditions& key = keys[std::vector(column.begin(), column.begin() + 5)];
    const std::string child = quote_name(column.at(5));
    const std::string parent = quote_name(column.at(6));
    sql::append_item(key.joins, fmt::format("c.{} = p.{}", child, parent), " AND ");
    sql::append_item(key.is_orphan, fmt::format("c.{} IS NOT NULL AND p.{} IS NULL", child, parent), " AND ");
  }
  for (const auto& [key, conditions] : keys) {
    const std::string orphans =
        fmt::format("SELECT 1 FROM {}.{} c LEFT JOIN {}.{} p ON {} WHERE {} LIMIT 1 LOCK IN SHARE MODE", quote_name(key[0]),
                    quote_name(key[1]), quote_name(key[3]), quote_name(key[4]), conditions.joins, conditions.is_orphan);
    if (!sql_.query(orphans).empty())
      sql::refuse_load(fmt::format("the load would violate the foreign key {} of table {}", key[2], key[1]), hint);
  }
}

void TableLoad::open(std::optional<std::uint64_t> rows) {
  opened_.table = read(target());
  if (rows) opened_.staged = read(staging());
  check_may_fill(opened_.table);
  opened_.plan = rows ? plan_for(opened_.table, opened_.staged) : plan_for(opened_.table);
  if (rows) sql::check_loaded_rows(std::stoull(sql_.query("SELECT count(*) FROM " + quote_name(staging())).at(0).at(0)), *rows);
}

void TableLoad::mark_published(const std::vector<std::string>& changes) {
  if (!changes.empty()) sql_.query_together(changes);
  if (exists(staging("_done"))) sql_.query(fmt::format("INSERT INTO {} VALUES (1)", quote_name(staging("_done"))));
}

void TableLoad::delete_rows(const Loads& replaced) {
  if (!opened_.table.exists || !has_rows(target()).value_or(true)) return;
  // The server checks a foreign key after each row, so it would not delete a parent before its child.
  const bool refers_to_itself = check_references(replaced);
  const std::string deletion = "DELETE FROM " + quote_name(target());
  if (!refers_to_itself) {
    sql_.query("SAVEPOINT sluice_delete");
    sql_.query(deletion);
    if (!may_have_hidden_references(target())) return;
    // No foreign key forbids the deletion, but a hidden one may have passed it on. Without the checks, none does.
    sql_.query("ROLLBACK TO SAVEPOINT sluice_delete");
  }
  sql_.query("SET foreign_key_checks = 0");
  sql_.query(deletion);
  sql_.query("SET foreign_key_checks = 1");
}

// No order of a cycle's tables satisfies the server's checks, so the foreign keys are checked afterwards.
void TableLoad::delete_rows(const Loads& cycle, const Loads& replaced) {
  if (cycle.size() == 1) return cycle.front()->delete_rows(replaced);
  sql_.query("SET foreign_key_checks = 0");
  for (const TableLoad* const each : cycle) sql_.query("DELETE FROM " + quote_name(each->target()));
  sql_.query("SET foreign_key_checks = 1");
  check_foreign_keys(cycle, kUpsertInsteadHint);
}

// An upsert avoids ON DUPLICATE KEY, which needs a unique index, and acts on any of them.
void TableLoad::copy_rows() {
  if (!opened_.staged.exists) return;
  const Plan& plan = opened_.plan;
  const std::string staged = quote_name(staging());
  if (load().mode == LoadMode::kUpsert) {
    const std::string same_key = list(key_of(plan), "t.{0} = s.{0}", " AND ");
    sql_.query(
        fmt::format("DELETE s FROM (SELECT {1}, max({2}) AS {2} FROM {0} GROUP BY {1} HAVING count(*) > 1) t JOIN {0} s ON {3} "
                    "WHERE s.{2} < t.{2}",
                    staged, list(key_of(plan)), sql::kLoadOrder, same_key));
    Plan assigned = plan;
    std::erase_if(assigned, [](const Planned& column) { return column.is_key; });
    const std::string joined = fmt::format("{} t JOIN {} s ON {}", quote_name(target()), staged, same_key);
    if (!assigned.empty()) sql_.query(fmt::format("UPDATE {} SET {}", joined, list(assigned, "t.{0} = s.{0}")));
    sql_.query("DELETE s FROM " + joined);
  }
  sql_.query(fmt::format("INSERT INTO {0} ({1}) SELECT {1} FROM {2} ORDER BY {3}", quote_name(target()), list(plan), staged,
                         is_ordered(opened_.staged) ? sql::kLoadOrder : "NULL"));
}

void TableLoad::copy_rows(const Loads& cycle) {
  if (cycle.size() == 1) return cycle.front()->copy_rows();
  sql_.query("SET foreign_key_checks = 0");
  for (TableLoad* const each : cycle) each->copy_rows();
  sql_.query("SET foreign_key_checks = 1");
  check_foreign_keys(cycle, "Correct the input.");
}

void TableLoad::drop_added_columns() {
  Plan added = opened_.plan;
  std::erase_if(added, [](const Planned& column) { return column.existing.has_value(); });
  if (added.empty()) return;
  sql_.query(fmt::format("ALTER TABLE {} {}", quote_name(target()), list(added, "DROP COLUMN {0}")));
  if (opened_.table.is_ours) mark_as_ours(target());
}

void TableLoad::publish_in_place(sql::LoadGroup& group, const Loads& loads) {
  const bool replaces = loads.front()->load().mode == LoadMode::kReplace;
  group.for_each(loads, [&](TableLoad& each) {
    if (replaces && loads.size() > 1) each.check_references(loads);
    each.records_files_ = each.uses_ledger();
  });
  const std::vector<Loads> cycles = sql::flattened(sql::load_families(loads));
  Loads altered;
  const auto undo = [&] {
    sql_.query("ROLLBACK");
    for (TableLoad* const each : altered) each->drop_added_columns();
  };
  try {
    group.for_each(loads, [&](TableLoad& each) {
      each.alter(each.target(), each.opened_.table, each.opened_.plan);
      altered.push_back(&each);
    });
    sql_.query("BEGIN");
    for (const Loads& cycle : std::vector<Loads>(cycles.rbegin(), cycles.rend())) {
      group.for_each(cycle, [](TableLoad& each) { each.mark_published(each.ledger_changes()); });
      if (replaces) group.together(cycle, [&] { delete_rows(cycle, loads); });
    }
    for (const Loads& cycle : cycles) group.together(cycle, [&] { copy_rows(cycle); });
  } catch (const mysql::ServerError&) {
    undo();
    throw;
  } catch (const FatalError&) {
    undo();
    throw;
  }
  sql_.query("COMMIT");
}

void TableLoad::build_successor() {
  const auto& [table, staged, plan] = opened_;
  // A user who may not stage rows may not rename a table either.
  if (!staged.exists && !create_marker() && !table.exists) return;
  const bool is_built = !staged.exists || is_ordered(staged);
  successor_ = staging(is_built ? "_new" : "");
  if (is_built && table.exists) {
    check_can_swap();
    drop(successor_);
    sql_.query(fmt::format("CREATE TABLE {} LIKE {}", quote_name(successor_), quote_name(target())));
    alter(successor_, table, plan);
  } else if (is_built) {
    drop(successor_);
    create(successor_, plan);
  }
  if (is_ordered(staged)) {
    // The staging table stays as it is, because the rename may yet fail.
    const bool merges = load().mode == LoadMode::kUpsert;
    sql_.query(fmt::format("INSERT INTO {0} ({1}) SELECT {1} FROM {2} s ORDER BY {3}{4}", quote_name(successor_), list(plan),
                           quote_name(staging()), sql::kLoadOrder, merges ? " ON DUPLICATE KEY UPDATE " + list(plan, "{0} = s.{0}") : ""));
  }
  if (!table.exists || table.is_ours) mark_as_ours(successor_);
}

// RENAME cannot share a transaction. The entries of a missing table mean nothing, so they can precede it. An existing table must never
// have the entries of the other, so it has none in between.
void TableLoad::publish_by_rename(sql::LoadGroup& group, const Loads& loads) {
  std::vector<std::string> before;
  std::vector<std::string> after;
  std::string renames;
  for (TableLoad* const each : loads) {
    const bool swaps = each->opened_.table.exists;
    const std::vector<std::string> changes = each->ledger_changes();
    const auto is_deletion = [](const std::string& statement) { return statement.starts_with("DELETE"); };
    const auto later = swaps ? std::ranges::find_if_not(changes, is_deletion) : changes.end();
    before.insert(before.end(), changes.begin(), later);
    after.insert(after.end(), later, changes.end());
    if (each->successor_.empty()) continue;
    const auto add_rename = [&](const std::string& from, const std::string& to) {
      sql::append_item(renames, fmt::format("{} TO {}", quote_name(from), quote_name(to)));
    };
    if (swaps) add_rename(each->target(), each->staging("_old"));
    add_rename(each->successor_, each->target());
    add_rename(each->staging("_done"), each->staging("_renamed"));
  }
  const auto commit = [&](std::vector<std::string> statements) {
    if (statements.empty()) return;
    statements.insert(statements.begin(), "BEGIN");
    statements.emplace_back("COMMIT");
    sql_.query_together(statements);
  };
  commit(before);
  if (!renames.empty()) sql_.query("RENAME TABLE " + renames);
  commit(after);
  group.for_each(loads, [](TableLoad& each) {
    if (each.successor_.empty()) each.create(each.target(), each.opened_.plan);
  });
}

void TableLoad::publish(sql::LoadGroup& group) {
  Loads loads = group.loads<TableLoad>();
  std::erase_if(loads, [](TableLoad* each) { return each->status("") == LoadState::kPublished; });
  // Two groups lock their common tables in the same order.
  std::ranges::sort(loads, {}, [](const TableLoad* each) { return each->target(); });
  for (TableLoad* const each : loads) each->lock(each->target());
  try {
    Loads in_place;
    Loads renamed;
    group.for_each(loads, [&](TableLoad& each) {
      each.open(group.rows_of(each));
      (each.opened_.table.exists && !each.swaps_table() ? in_place : renamed).push_back(&each);
    });
    group.for_each(renamed, [](TableLoad& each) {
      each.build_successor();
      each.records_files_ = each.uses_ledger();
    });
    if (!in_place.empty()) publish_in_place(group, in_place);
    publish_by_rename(group, renamed);
  } catch (const mysql::ServerError& error) {
    if (is_passing_fault(error)) throw;
    if (error.number() == ER_ROW_IS_REFERENCED_2) sql::refuse_load(error.what(), kUpsertInsteadHint);
    sql::refuse_load(error.what(), error.sqlstate().starts_with("23") ? sql::kBadRowsHint : "");
  }
}

void TableLoad::begin_direct() {
  try {
    lock(staging());
    lock(target());
    open(/*rows=*/std::nullopt);
    records_files_ = uses_ledger();
    // Without a plan, the session creates a missing table.
    const std::vector<std::string> changes = ledger_changes();
    if (load().has_plan()) opened_.table.exists ? alter(target(), opened_.table, opened_.plan) : create(target(), opened_.plan);
    sql_.query("BEGIN");
    mark_published(changes);
    if (load().mode == LoadMode::kReplace) delete_rows(Loads{this});
  } catch (const OutcomeError& error) {
    sql::refuse_load(error.what(), error.outcome().hint);
  }
}

}  // namespace sluice::mysql_sink
