// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/table.hpp"

#include <mysqld_error.h>

#include <fmt/format.h>

#include <algorithm>

namespace sluice::mysql {
namespace {

ColumnKind kind_of(std::string_view type) {
  type = type.substr(0, type.find_first_of("( "));
  if ((type.ends_with("int") && !type.ends_with("point")) || type == "decimal" || type == "double") return ColumnKind::kNumber;
  if (type == "float") return ColumnKind::kFloat;
  if (type == "bit") return ColumnKind::kBit;
  if (type == "char") return ColumnKind::kChar;
  if (type == "varchar" || type.ends_with("text")) return ColumnKind::kText;
  if (type.ends_with("binary") || type.ends_with("blob") || is_geometry(type) || type == "vector") return ColumnKind::kBinary;
  return type == "datetime" || type == "timestamp" ? ColumnKind::kDateTime : ColumnKind::kOther;
}

}  // namespace

Table::Table(Connection& sql, std::string_view name, Use use) : quoted_(quote_name(name)) {
  try {
    create_ = sql.query("SHOW CREATE TABLE " + quoted_).at(0).at(1);
  } catch (const ServerError& error) {
    // Grants on columns suffice for reading, but not for this statement.
    if (use == Use::kWrite || error.number() != ER_TABLEACCESS_DENIED_ERROR) throw;
  }
  // Field, Type, Collation, Null, Key, Default, Extra
  for (const auto& row : sql.query("SHOW FULL COLUMNS FROM " + quoted_)) {
    const bool generated = row.at(6).find(" GENERATED") != std::string::npos;
    Definition column{.column = {.name = row[0], .quoted = quote_name(row[0]), .kind = kind_of(row[1]), .generated = generated},
                      .type = ColumnType::parse(row[1]),
                      .collation = row[2],
                      .position = std::ssize(columns_) + 1,
                      .nullable = row[3] == "YES",
                      .is_indexed = !row[4].empty()};
    // MariaDB's JSON is LONGTEXT with a check.
    if (row[1] == "longtext" && create_.find(fmt::format("json_valid({})", column.column.quoted)) != std::string::npos)
      column.type.name = "json";
    columns_[lower_case(row[0])] = std::move(column);
    if (row.at(2).ends_with("_ci") && (row.at(4) == "PRI" || row.at(4) == "UNI")) case_insensitive_key_ = true;
  }
  // Table, Non_unique, Key_name, Seq_in_index, Column_name, Collation, Cardinality, Sub_part. An index on a prefix matches no key.
  for (const auto& row : sql.query("SHOW INDEX FROM " + quoted_ + " WHERE Non_unique = 0")) {
    unique_indexes_[row.at(2)].insert(row.at(7).empty() ? find(row.at(4)) : nullptr);
  }
  if (use == Use::kRead) return;
  const auto transactional = sql.query(
      "SELECT 1 FROM information_schema.tables JOIN information_schema.engines USING (engine) "
      "WHERE transactions = 'YES' AND table_schema = DATABASE() AND table_name = " +
      sql.literal(name));
  if (transactional.empty()) {
    throw ConnectorError("mysql.setup", quoted_ + " is not a transactional table", {.hint = "Use a table with ENGINE=InnoDB."});
  }
}

const Column* Table::find(std::string_view name) const {
  const Definition* const found = definition(name);
  return found != nullptr ? &found->column : nullptr;
}

const Table::Definition* Table::definition(std::string_view name) const {
  auto found = columns_.find(name);
  if (found == columns_.end()) found = columns_.find(lower_case(name));
  return found != columns_.end() ? &found->second : nullptr;
}

const Column& Table::require(std::string_view name) const {
  if (const Column* column = find(name)) return *column;
  throw ConnectorError("mysql.setup", fmt::format("table {} has no column {}", quoted_, quote_name(name)), {.hint = "Add the column."});
}

const Table::Key& Table::primary_key() const {
  const auto found = unique_indexes_.find("PRIMARY");
  if (found != unique_indexes_.end() && !found->second.contains(nullptr)) return found->second;
  throw ConnectorError("mysql.setup", fmt::format("table {} has no primary key of whole columns to upsert by", quoted_),
                       {.hint = "Add one, or set `key_columns` to the columns of a unique index."});
}

bool Table::has_unique(const Key& key) const {
  return std::ranges::any_of(unique_indexes_, [&](const auto& index) { return index.second == key; });
}

bool Table::equates_texts(const Column& column, std::string_view exact_collation) const {
  const bool is_text = column.kind == ColumnKind::kText || column.kind == ColumnKind::kChar;
  return is_text && definition(column.name)->collation != exact_collation;
}

void Table::require_unique(const Key& key) const {
  if (has_unique(key)) return;
  std::string names;
  for (const Column* column : key) sql::append_item(names, column->quoted);
  throw ConnectorError("mysql.setup", fmt::format("table {} has no unique index on ({})", quoted_, names), {.hint = "Add the index."});
}

}  // namespace sluice::mysql
