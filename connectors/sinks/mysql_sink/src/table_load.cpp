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

std::string untyped_attribute() {
  return fmt::format(" COMMENT '{}'", sql::kUntypedComment);
}

// A user who has given the column another type or further attributes has made it theirs.
bool is_untyped_column(const Table::Definition& column, const std::string& attributes) {
  const bool is_text = column.column.is_key ? column.type.base == "varchar" : column.type.name == "longtext";
  return is_text && attributes == untyped_attribute();
}

}  // namespace

TableLoad::TableLoad(Connection& sql, const Settings& settings, ChangeWriter& writer, std::string_view connector)
    : ServerLoad(settings.load, writer.target_name("", settings.table), connector, '`'),
      sql_(sql),
      settings_(settings),
      writer_(writer),
      definitions_(sql, settings, writer) {
  // A statement that waits for a table's definition blocks its readers.
  sql_.query("SET lock_wait_timeout = 10, wait_timeout = 3600");
}

TableLoad::TableLoad(const TableLoad& first, const sql::SiblingLoad& other)
    : ServerLoad(other.load, first.writer_.target_name("", other.table), other.connector, '`'),
      sql_(first.sql_),
      settings_(first.settings_),
      writer_(first.writer_),
      definitions_(sql_, settings_, writer_) {}

bool TableLoad::is_passing_fault(const mysql::ServerError& error) {
  return error.number() == ER_LOCK_WAIT_TIMEOUT || error.sqlstate().starts_with("40") || error.sqlstate().starts_with("08") ||
         error.sqlstate().starts_with("70");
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
                                                                         .widens = each.column.chosen.has_value(),
                                                                         .is_untyped = is_untyped_column(each, attributes)};
    if (each.column.is_key) described.key.push_back(each.column.name);
  }
  described.is_ours = found.create_statement().find(fmt::format("COMMENT='{}'", own_comment(described))) != std::string::npos;
  described.may_hide_references = may_have_hidden_references(table);
  return described;
}

sql::TableRelations TableLoad::relations(bool is_named) {
  const std::vector<std::string> names = table_names();
  sql::TableRelations found{.id = sql::matching_table_name(names, target(), is_named)};
  if (std::ranges::count(names, found.id) == 0) return {};
  const Connection::Rows keys =
      sql_.query(fmt::format("SELECT referenced_table_name FROM information_schema.key_column_usage "
                             "WHERE table_schema = DATABASE() AND table_name = {} AND referenced_table_schema = DATABASE()",
                             sql_.literal(found.id)));
  for (const auto& key : keys) found.parents.push_back(key.at(0));
  return found;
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
  const std::uint64_t id = cdc::Fingerprint().add(settings_.database).add(table).value();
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
    } else if (plan[i].is_untyped) {
      definitions[i] += untyped_attribute();
    } else if (plan[i].existing) {
      // MODIFY drops what it does not repeat. The last COMMENT counts.
      const Table found(sql_, target());
      const Table::Definition& old = *found.definition(plan[i].name);
      const std::size_t comment = std::min(definitions[i].find(" COMMENT '", plan[i].quoted.size()), definitions[i].size());
      if (comment == definitions[i].size() && (old.column.chosen || plan[i].settles)) definitions[i] += " COMMENT ''";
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
  for (const Planned& column : plan) {
    if (!column.settles || column.new_type.value_or(Type()).kind == TypeKind::kString) continue;
    sql::ValueSearch{ledger(name).select, quote_name(name), '`'}.check_empty(column.name);
    sql_.query(fmt::format("UPDATE {0} SET {1} = NULL WHERE length({1}) = 0", quote_name(name), column.quoted));
  }
  sql_.query(fmt::format("ALTER TABLE {} {}", quote_name(name), clauses));
  if (table.is_ours) mark_as_ours(name);
}

sql::UntypedColumns TableLoad::inspect_untyped(const std::string& table, const std::vector<std::string>& columns) {
  try {
    // The server checks the privileges before it misses the column.
    sql_.query(fmt::format("ALTER TABLE {} ALTER COLUMN {} DROP DEFAULT", quote_name(table), quote_name(staging())));
  } catch (const mysql::ServerError& error) {
    if (is_passing_fault(error)) throw;
    if (error.number() != ER_BAD_FIELD_ERROR) return {};
  }
  try {
    return {.may_alter = true, .kept = sql::ValueSearch{ledger(table).select, quote_name(table), '`'}.filled(columns)};
  } catch (const mysql::ServerError& error) {
    if (!is_denial(error)) throw;
    return {};
  }
}

void TableLoad::mark_as_ours(const std::string& name) {
  sql_.query(fmt::format("ALTER TABLE {} COMMENT '{}'", quote_name(name), own_comment(read(name))));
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
          .literal = [this](std::string_view text) { return sql_.literal(text); },
          .system = sql::FileLedger::System::kMysql,
          .staging = staging()};
}

std::vector<std::string> TableLoad::ledger_changes() {
  if (!records_files_) return {};
  return ledger(target()).statements(load().ledger, load().starts_empty() || !opened_.table.exists);
}

bool TableLoad::begin(bool has_siblings) {
  lock(staging());
  drop_abandoned();
  const LoadedTable table = read(target());
  const Plan plan = plan_for(table);
  if (table.exists && load().mode == LoadMode::kReplace && (!has_siblings || load().direct)) check_references({this});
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

}  // namespace sluice::mysql_sink
