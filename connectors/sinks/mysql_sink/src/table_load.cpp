// SPDX-License-Identifier: Apache-2.0
#include "table_load.hpp"

#include <mysqld_error.h>

#include <algorithm>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

#include "column_attributes.hpp"
#include "connectors/lib/mysql/private_table.hpp"
#include "schema_plan.hpp"

namespace sluice::mysql_sink {
namespace {

using sql::LoadedTable, sql::LoadMode, sql::LoadState;

bool is_denial(const mysql::ServerError& error) {
  return error.number() == ER_TABLEACCESS_DENIED_ERROR || error.number() == ER_COLUMNACCESS_DENIED_ERROR ||
         error.number() == ER_DBACCESS_DENIED_ERROR;
}

// A lock timeout, a deadlock, a shutdown or a killed statement.
bool is_passing_fault(const mysql::ServerError& error) {
  return error.number() == ER_LOCK_WAIT_TIMEOUT || error.sqlstate().starts_with("40") || error.sqlstate().starts_with("08") ||
         error.sqlstate().starts_with("70");
}

Type loaded_type(const Table::Definition& column) {
  const values::Storage storage = column.type.storage();
  if (column.column.chosen) return *column.column.chosen;
  return {.kind = storage.kind, .precision = storage.precision, .scale = storage.scale};
}

// Such as the default and the comment.
ColumnAttributes attributes_of(const Table& table, const Table::Definition& column, bool is_staged = false) {
  return ColumnAttributes::read(table.create_statement(), static_cast<std::size_t>(column.position),
                                {.name = column.column.quoted, .type = column.type, .leaves_key = is_staged});
}

}  // namespace

TableLoad::TableLoad(Connection& sql, const Settings& settings, ChangeWriter& writer, std::string_view connector)
    : ServerLoad(settings.load, writer.target_name("", settings.table), connector, '`'),
      sql_(sql),
      database_(settings.database),
      definitions_(sql, settings, writer) {
  // A statement that waits for a table's definition blocks its readers.
  sql_.query("SET lock_wait_timeout = 10, wait_timeout = 3600");
}

std::vector<std::string> TableLoad::table_names() {
  std::vector<std::string> names;
  for (const auto& row : sql_.query("SHOW TABLES")) names.push_back(row.at(0));
  return names;
}

bool TableLoad::exists(const std::string& table) {
  return std::ranges::count(table_names(), table) > 0;
}

LoadedTable TableLoad::read(const std::string& table) {
  if (!exists(table)) return {.name = table};
  const Table found(sql_, table);
  LoadedTable described{.name = table, .exists = true};
  described.columns.resize(found.definitions().size());
  for (const auto& [lower_name, each] : found.definitions()) {
    const std::string attributes = attributes_of(found, each).others;
    const bool is_filled = attributes.find(" DEFAULT") != std::string::npos || attributes.find(" AUTO_INCREMENT") != std::string::npos;
    described.columns.at(static_cast<std::size_t>(each.position - 1)) = {.name = each.column.name,
                                                                         .type = loaded_type(each),
                                                                         .native = each.type.name,
                                                                         .required = !each.nullable && !is_filled && !each.column.generated,
                                                                         .generated = each.column.generated,
                                                                         .widens = each.column.chosen.has_value()};
    if (each.column.is_key) described.key.push_back(each.column.name);
  }
  described.is_ours = found.create_statement().find(fmt::format("COMMENT='{}'", own_comment(described))) != std::string::npos;
  described.may_hide_references = may_have_hidden_references(table);
  return described;
}

std::optional<bool> TableLoad::has_rows(const std::string& table) {
  try {
    return !sql_.query(fmt::format("SELECT 1 FROM {} LIMIT 1", quote_name(table))).empty();
  } catch (const mysql::ServerError& error) {
    if (!is_denial(error) && error.number() != ER_NO_SUCH_TABLE) throw;
    return std::nullopt;
  }
}

void TableLoad::lock(const std::string& table) {
  const std::uint64_t id = cdc::Fingerprint().add(database_).add(table).value();
  if (sql_.query(fmt::format("SELECT GET_LOCK('sluice_load_{:x}', 86400)", id)).at(0).at(0) != "1")
    throw ConnectorError("mysql.setup", fmt::format("another load is writing table {}", quote_name(table)));
}

std::string TableLoad::column_name(const LoadedTable& table, const std::string& field) const {
  const std::string name = RowTables::column_name(field);
  const auto* const found = sql::find_ignoring_case(table.columns, name, [](const LoadedTable::Column& column) { return column.name; });
  if (found != nullptr) return found->name;
  return sql::is_innodb_column(name) ? column_name(table, sql::unreserved_name(name)) : name;
}

std::vector<std::string> TableLoad::new_definitions(const LoadedTable& table, const Plan& plan) const {
  std::vector<TableColumn> columns;
  columns.reserve(plan.size());
  for (const Planned& column : plan) {
    columns.push_back({.name = column.name,
                       .type = column.new_type.value_or(Type{.kind = TypeKind::kString}),
                       .key = table.exists ? std::ranges::count(table.key, column.name) > 0 : column.is_key});
  }
  std::vector<std::string> definitions = definitions_.define_columns(columns, {});
  for (std::size_t i = 0; i < plan.size(); ++i) {
    if (!plan[i].new_type) {
      definitions[i].clear();
    } else if (plan[i].existing) {
      // MODIFY drops what it does not repeat. The last COMMENT counts.
      const Table found(sql_, target());
      const Table::Definition& old = *found.definition(plan[i].name);
      const std::size_t comment = std::min(definitions[i].find(" COMMENT '", plan[i].quoted.size()), definitions[i].size());
      if (comment == definitions[i].size() && old.column.chosen) definitions[i] += " COMMENT ''";
      if (old.type.name != "json") definitions[i].insert(comment, (old.nullable ? "" : " NOT NULL") + attributes_of(found, old).others);
    }
  }
  return definitions;
}

bool TableLoad::create_marker() {
  const std::string marker = quote_name(staging("_done"));
  try {
    drop(staging("_done"));
  } catch (const mysql::ServerError& error) {
    if (!is_denial(error)) throw;
    return false;
  }
  try {
    mysql::create_private_table(sql_, {.name = staging("_done"), .definitions = "done INT", .primary_key = "done"});
    for (const char* statement :
         {"ALTER TABLE {} COMMENT ''", "INSERT INTO {0} SELECT * FROM {0}", "UPDATE {} SET done = 1", "DELETE FROM {}"})
      sql_.query(fmt::format(fmt::runtime(statement), marker));
    return true;
  } catch (const mysql::ServerError& error) {
    if (!is_denial(error)) throw;
    drop(staging("_done"));
    return false;
  }
}

bool TableLoad::wants_direct(const Plan& plan) {
  if (!load().direct || swaps_table()) return false;
  const Table table(sql_, target());
  Table::Key key;
  for (const Planned& column : key_of(plan)) key.insert(table.find(column.name));
  return load().mode != LoadMode::kUpsert || table.has_unique(key);
}

// The columns take nulls, which a trigger or AUTO_INCREMENT may replace.
void TableLoad::create_staging(const LoadedTable& table, const Plan& plan) {
  if (!table.exists && load().key.empty()) return create(staging(), plan);
  std::vector<std::string> definitions = new_definitions(table, plan);
  if (table.exists) {
    const Table found(sql_, target());
    const Connection::Rows types = sql_.query("SHOW COLUMNS FROM " + found.quoted());
    for (std::size_t i = 0; i < plan.size(); ++i) {
      if (plan[i].new_type) continue;
      const Table::Definition& column = *found.definition(plan[i].name);
      std::string type = types.at(static_cast<std::size_t>(column.position - 1)).at(1);
      if (!column.collation.empty()) type += " COLLATE " + column.collation;
      if (column.type.name == "json") type = "JSON";
      definitions[i] = fmt::format("{} {} NULL{}", plan[i].quoted, type, attributes_of(found, column, /*is_staged=*/true).others);
    }
  }
  std::string columns;
  for (const std::string& definition : definitions) sql::append_item(columns, definition);
  static_assert(mysql::kRowNumberColumn == sql::kLoadOrder);
  mysql::create_private_table(sql_, {.name = staging(), .definitions = columns});
  if (load().mode != LoadMode::kUpsert) return;
  // The upsert's joins use this index if the target has none.
  const auto prefix = 700 / std::ssize(load().key);
  const Table staged(sql_, staging());
  std::string parts;
  for (const Planned& column : key_of(plan)) {
    const ColumnType& type = staged.definition(column.name)->type;
    const bool is_long =
        type.base.ends_with("text") || type.base.ends_with("blob") || (type.base.starts_with("var") && type.length > prefix);
    sql::append_item(parts, is_long ? fmt::format("{}({})", column.quoted, type.base.starts_with("tiny") ? 40 : prefix) : column.quoted);
  }
  sql_.query(fmt::format("ALTER TABLE {} ADD INDEX ({})", staged.quoted(), parts));
}

void TableLoad::create(const std::string& name, const Plan& plan) {
  std::string columns;
  for (const std::string& definition : new_definitions({}, plan)) sql::append_item(columns, definition);
  try {
    sql_.query(fmt::format("CREATE TABLE {} {} COLLATE={}", quote_name(name), table_definition(columns, list(key_of(plan))),
                           sql_.exact_collation()));
  } catch (const mysql::ServerError& error) {
    if (!mysql::needs_primary_key(error)) throw;
    sql::refuse_load(fmt::format("the server requires a primary key for the new table {}", target()),
                     "Pass --key COLUMN, or create the table with an AUTO_INCREMENT key.");
  }
}

void TableLoad::alter(const std::string& name, const LoadedTable& table, const Plan& plan) {
  const std::vector<std::string> definitions = new_definitions(table, plan);
  std::string clauses;
  for (std::size_t i = 0; i < plan.size(); ++i) {
    if (plan[i].new_type) sql::append_item(clauses, (plan[i].existing ? "MODIFY COLUMN " : "ADD COLUMN ") + definitions[i]);
  }
  if (clauses.empty()) return;
  sql_.query(fmt::format("ALTER TABLE {} {}", quote_name(name), clauses));
  if (table.is_ours) mark_as_ours(name);
}

void TableLoad::mark_as_ours(const std::string& name) {
  sql_.query(fmt::format("ALTER TABLE {} COMMENT '{}'", quote_name(name), own_comment(read(name))));
}

bool TableLoad::check_references() {
  const Connection::Rows keys = sql_.query(fmt::format(
      "SELECT table_name, delete_rule, constraint_schema = DATABASE() AND table_name = {0} FROM information_schema.referential_constraints "
      "WHERE unique_constraint_schema = DATABASE() AND referenced_table_name = {0}",
      sql_.literal(target())));
  for (const auto& key : keys) {
    if (key.at(2) != "1" && key[1] != "RESTRICT" && key[1] != "NO ACTION" && has_rows(target()).value_or(true)) refuse_cascade(key[0]);
  }
  return !keys.empty() && std::ranges::all_of(keys, [](const auto& key) { return key.at(2) == "1"; });
}

// The catalogue hides the tables on which the user has no privilege. A foreign key can refer only to a table with an index.
bool TableLoad::may_have_hidden_references(const std::string& table) {
  if (Table(sql_, table).create_statement().find(" KEY ") == std::string::npos) return false;
  const Connection::Rows global = sql_.query(R"(
      SELECT 1 FROM information_schema.user_privileges
      WHERE privilege_type = 'DELETE' AND REPLACE(grantee, CHAR(39), '') = CURRENT_USER())");
  return global.empty();
}

// Triggers and foreign keys would stay with the old table.
void TableLoad::check_can_swap() {
  const Connection::Rows attached = sql_.query(fmt::format(R"(
      SELECT 1 FROM information_schema.triggers WHERE event_object_schema = DATABASE() AND event_object_table = {0}
      UNION SELECT 1 FROM information_schema.referential_constraints
      WHERE (unique_constraint_schema = DATABASE() AND referenced_table_name = {0})
        OR (constraint_schema = DATABASE() AND table_name = {0}))",
                                                           sql_.literal(target())));
  if (attached.empty() && exists(staging("_done"))) return;
  sql::refuse_load(fmt::format("cannot change the column types of table {}, because {}", target(),
                               attached.empty() ? "the user may not create and drop tables" : "it has triggers or foreign keys"),
                   "Keep a column's type with --type COLUMN=TYPE, or alter the table.");
}

TableLoad::LedgerAccess TableLoad::open_ledger(bool creates) {
  const std::string name = quote_name(sql::kLedgerTable);
  try {
    sql_.query_together({fmt::format("INSERT INTO {0} SELECT * FROM {0} WHERE 0", name), fmt::format("DELETE FROM {} WHERE 0", name)});
    return LedgerAccess::kUsable;
  } catch (const mysql::ServerError& error) {
    if (is_passing_fault(error)) throw;
    if (error.number() != ER_NO_SUCH_TABLE) return LedgerAccess::kDenied;
  }
  // A user who may not create the marker might create a ledger that it cannot use.
  if (!creates || (!load().ledger.is_required && !exists(staging("_done")))) return LedgerAccess::kMissing;
  try {
    mysql::create_private_table(
        sql_, {.name = sql::kLedgerTable, .definitions = sql::kLedgerColumns, .primary_key = sql::kLedgerKey, .is_shared = true});
  } catch (const mysql::ServerError& error) {
    if (is_passing_fault(error)) throw;
    return LedgerAccess::kDenied;
  }
  return open_ledger(/*creates=*/false);
}

sql::FileLedger TableLoad::ledger(const std::string& table) {
  return {.name = quote_name(sql::kLedgerTable),
          .target = table,
          .select = [this](const std::string& query) { return sql_.query(query); },
          .literal = [this](std::string_view text) { return sql_.literal(text); }};
}

std::vector<std::string> TableLoad::ledger_changes(const LoadedTable& table) {
  if (!uses_ledger()) return {};
  return ledger(target()).statements(load().ledger, load().starts_empty() || !table.exists);
}

bool TableLoad::begin() {
  lock(staging());
  drop_abandoned();
  const LoadedTable table = read(target());
  const Plan plan = plan_for(table);
  if (table.exists && load().mode == LoadMode::kReplace) check_references();
  const bool can_stage = create_marker();
  if (swaps_table()) check_can_swap();
  if (!can_stage || plan.empty() || (table.exists && wants_direct(plan))) return false;
  try {
    create_staging(table, plan);
    return true;
  } catch (const mysql::ServerError& error) {
    // A default or check may refer to a column that the input lacks, and a row may have no room for its number.
    if (!table.exists || swaps_table() || is_passing_fault(error)) throw;
    return false;
  }
}

LoadState TableLoad::status(std::string_view /*token*/) {
  lock(staging());
  const std::optional<bool> is_done = has_rows(staging("_done"));
  if (is_done.value_or(false) || exists(staging("_renamed"))) return LoadState::kPublished;
  if (!is_done.has_value()) return load().direct ? LoadState::kUnknown : LoadState::kNone;
  return has_rows(staging()).value_or(false) && has_rows(staging("_offsets")).value_or(false) ? LoadState::kStaged : LoadState::kNone;
}

void TableLoad::open_target(const std::vector<std::string>& ledger_changes) {
  sql_.query("BEGIN");
  if (!ledger_changes.empty()) sql_.query_together(ledger_changes);
  if (exists(staging("_done"))) sql_.query(fmt::format("INSERT INTO {} VALUES (1)", quote_name(staging("_done"))));
  if (load().mode != LoadMode::kReplace || !exists(target()) || !has_rows(target()).value_or(true)) return;
  // The server checks a foreign key after each row, so it would not delete a parent before its child.
  const bool refers_to_itself = check_references();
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

// An upsert avoids ON DUPLICATE KEY, which needs a unique index, and acts on any of them.
void TableLoad::copy_rows(const Plan& plan, bool in_order) {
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
                         in_order ? sql::kLoadOrder : "NULL"));
}

void TableLoad::publish_by_rename(const LoadedTable& table, const Plan& plan, bool in_order) {
  const std::string complete = staging(in_order ? "_new" : "");
  if (in_order) {
    drop(complete);
    if (table.exists) {
      check_can_swap();
      sql_.query(fmt::format("CREATE TABLE {} LIKE {}", quote_name(complete), quote_name(target())));
      alter(complete, table, plan);
    } else {
      create(complete, plan);
    }
    // The staging table stays as it is, because the rename may yet fail.
    const bool merges = load().mode == LoadMode::kUpsert;
    sql_.query(fmt::format("INSERT INTO {0} ({1}) SELECT {1} FROM {2} s ORDER BY {3}{4}", quote_name(complete), list(plan),
                           quote_name(staging()), sql::kLoadOrder, merges ? " ON DUPLICATE KEY UPDATE " + list(plan, "{0} = s.{0}") : ""));
  }
  if (!table.exists || table.is_ours) mark_as_ours(complete);
  // RENAME cannot share a transaction. The entries of a missing table mean nothing, so they can precede it. An existing table must never
  // have the entries of the other, so it has none in between.
  std::vector<std::string> changes = ledger_changes(table);
  const auto is_deletion = [](const std::string& statement) { return statement.starts_with("DELETE"); };
  const auto later = table.exists ? std::ranges::find_if_not(changes, is_deletion) : changes.end();
  const auto commit = [&](std::vector<std::string> statements) {
    if (statements.empty()) return;
    statements.insert(statements.begin(), "BEGIN");
    statements.emplace_back("COMMIT");
    sql_.query_together(statements);
  };
  commit({changes.begin(), later});
  const std::string retire = table.exists ? fmt::format("{} TO {}, ", quote_name(target()), quote_name(staging("_old"))) : "";
  sql_.query(fmt::format("RENAME TABLE {}{} TO {}, {} TO {}", retire, quote_name(complete), quote_name(target()),
                         quote_name(staging("_done")), quote_name(staging("_renamed"))));
  commit({later, changes.end()});
}

void TableLoad::publish_in_place(const LoadedTable& table, const Plan& plan, bool in_order) {
  const std::vector<std::string> changes = ledger_changes(table);
  alter(target(), table, plan);
  try {
    open_target(changes);
    copy_rows(plan, in_order);
  } catch (const mysql::ServerError&) {
    sql_.query("ROLLBACK");
    Plan added = plan;
    std::erase_if(added, [](const Planned& column) { return column.existing.has_value(); });
    if (added.empty()) throw;
    sql_.query(fmt::format("ALTER TABLE {} {}", quote_name(target()), list(added, "DROP COLUMN {0}")));
    if (table.is_ours) mark_as_ours(target());
    throw;
  }
  sql_.query("COMMIT");
}

void TableLoad::publish(std::uint64_t rows) {
  if (status("") == LoadState::kPublished) return;
  lock(target());
  try {
    const LoadedTable table = read(target());
    const LoadedTable staged = read(staging());
    check_may_fill(table);
    const Plan plan = plan_for(table, staged);
    sql::check_loaded_rows(std::stoull(sql_.query("SELECT count(*) FROM " + quote_name(staging())).at(0).at(0)), rows);
    if (table.exists && !swaps_table()) return publish_in_place(table, plan, is_ordered(staged));
    publish_by_rename(table, plan, is_ordered(staged));
  } catch (const mysql::ServerError& error) {
    if (is_passing_fault(error)) throw;
    if (error.number() == ER_ROW_IS_REFERENCED_2) sql::refuse_load(error.what(), "Pass --upsert in place of --replace.");
    sql::refuse_load(error.what(), error.sqlstate().starts_with("23") ? sql::kBadRowsHint : "");
  }
}

void TableLoad::begin_direct() {
  try {
    lock(staging());
    lock(target());
    const LoadedTable table = read(target());
    check_may_fill(table);
    const std::vector<std::string> changes = ledger_changes(table);
    // Without a plan, the session creates a missing table.
    if (load().has_plan()) table.exists ? alter(target(), table, plan_for(table)) : create(target(), plan_for(table));
    open_target(changes);
  } catch (const OutcomeError& error) {
    sql::refuse_load(error.what(), error.outcome().hint);
  }
}

}  // namespace sluice::mysql_sink
