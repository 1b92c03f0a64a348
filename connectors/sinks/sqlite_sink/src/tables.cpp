// SPDX-License-Identifier: Apache-2.0
#include "tables.hpp"

#include <fmt/format.h>

#include "connectors/lib/sql/text.hpp"
#include "connectors/lib/sqlite/types.hpp"

namespace sluice::sqlite {
namespace {

std::string column_sql(const Column& column) {
  std::string text = quote(column.name) + (column.declared.empty() ? "" : " ") + column.declared;
  if (!column.collation.empty()) text += " COLLATE " + quote(column.collation);
  if (column.default_sql.empty()) return text;
  // A default that is written like a name is a string, but only without parentheses.
  const bool is_word = column.default_sql.starts_with('"') || column.default_sql.find_first_of(" ()+-*/%|&<>=~") == std::string::npos;
  return text + " DEFAULT " + (is_word ? column.default_sql : '(' + column.default_sql + ')');
}

// SQLite stores this text, and inserts an added column with the same separator.
std::string definition_sql(const Definition& table) {
  std::string items;
  for (const Column& column : table.columns) add(items, column_sql(column));
  if (!table.key.empty()) add(items, fmt::format("PRIMARY KEY ({})", name_list(table.key)));
  return fmt::format("/* Types chosen by Sluice */ ({})", items);
}

std::string strict_type(const std::string& declared) {
  const TypeKind kind = type_of_declared(declared).kind;
  if (kind == TypeKind::kUnknown || kind == TypeKind::kDecimal) return "ANY";
  if (kind == TypeKind::kBool) return "INTEGER";
  return kind >= TypeKind::kJson ? "TEXT" : declared;
}

}  // namespace

const Column* Definition::find(std::string_view column) const {
  const auto found = std::ranges::find_if(columns, [&](const Column& each) { return sql::same_ignoring_case(each.name, column); });
  return found == columns.end() ? nullptr : &*found;
}

Column* Definition::find(std::string_view column) {
  return const_cast<Column*>(std::as_const(*this).find(column));
}

Definition read_definition(Database& database, const std::string& table) {
  Definition found{.name = table};
  std::map<int, std::string> key;
  database.run("SELECT name, type, dflt_value, `notnull`, hidden, pk FROM pragma_table_xinfo(?) WHERE hidden <> 1", {table},
               [&](sqlite3_stmt* row) {
                 found.columns.push_back({.name = text_of(row, 0),
                                          .declared = text_of(row, 1),
                                          .default_sql = text_of(row, 2),
                                          .not_null = sqlite3_column_int(row, 3) != 0,
                                          .generated = sqlite3_column_int(row, 4) != 0});
                 if (const int position = sqlite3_column_int(row, 5); position > 0) key[position] = text_of(row, 0);
               });
  for (const auto& [position, name] : key) found.key.push_back(name);
  database.run("SELECT sql, sql LIKE '%on%conflict%' FROM sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE", {table},
               [&](sqlite3_stmt* row) {
                 found.is_ours = text_of(row, 0).ends_with(definition_sql(found));
                 found.resolves_conflicts = sqlite3_column_int(row, 1) != 0;
               });
  found.is_strict = select_integer(database, "SELECT strict FROM pragma_table_list(?)", {table}) != 0;
  // Outside a strict table, ANY has numeric affinity.
  for (Column& column : found.columns) {
    if (sql::same_ignoring_case(column.declared, "any")) column.declared = found.is_strict ? "" : "ANY VALUE";
  }
  return found;
}

std::string collation_of(Database& database, const std::string& table, const std::string& column) {
  const char* name = nullptr;
  sqlite3_table_column_metadata(database.handle(), "main", table.c_str(), column.c_str(), nullptr, &name, nullptr, nullptr, nullptr);
  return name == nullptr || sql::same_ignoring_case(name, "binary") ? "" : name;
}

void create_table(Database& database, const Definition& table) {
  database.run(fmt::format("CREATE TABLE {} {}", quote(table.name), definition_sql(table)));
}

void create_private_table(Database& database, const Definition& table, bool is_shared) {
  database.run(fmt::format("CREATE TABLE {}{} {}", is_shared ? "IF NOT EXISTS " : "", quote(table.name), definition_sql(table)));
}

void add_column(Database& database, Definition& table, Column column) {
  const Column added{.name = column.name, .declared = table.is_strict ? strict_type(column.declared) : column.declared};
  database.run(fmt::format("ALTER TABLE {} ADD COLUMN {}", quote(table.name), column_sql(added)));
  table.columns.push_back(std::move(column));
}

void rename_table(Database& database, const std::string& from, const std::string& to) {
  sqlite3_db_config(database.handle(), SQLITE_DBCONFIG_LEGACY_ALTER_TABLE, 1, nullptr);
  database.run(fmt::format("ALTER TABLE {} RENAME TO {}", quote(from), quote(to)));
}

void rebuild_table(Database& database, const Definition& table) {
  std::vector<std::string> dependents;
  database.run("SELECT sql FROM sqlite_schema WHERE tbl_name = ? COLLATE NOCASE AND type <> 'table' AND sql IS NOT NULL", {table.name},
               [&](sqlite3_stmt* row) { dependents.push_back(text_of(row, 0)); });
  create_private_table(database, {.name = "sluice_rebuilt", .columns = table.columns, .key = table.key});
  database.run("INSERT INTO sluice_rebuilt SELECT * FROM " + quote(table.name));
  database.run("DROP TABLE " + quote(table.name));
  rename_table(database, "sluice_rebuilt", table.name);
  for (const std::string& statement : dependents) database.run(statement);
}

bool has_name(std::span<const std::string> names, std::string_view name) {
  return std::ranges::any_of(names, [&](const std::string& each) { return sql::same_ignoring_case(each, name); });
}

std::string name_list(std::span<const std::string> names, const std::string& prefix) {
  std::string list;
  for (const std::string& name : names) add(list, prefix + quote(name));
  return list;
}

}  // namespace sluice::sqlite
