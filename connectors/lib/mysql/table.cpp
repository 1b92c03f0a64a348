// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/table.hpp"

#include <mysqld_error.h>

#include <fmt/format.h>

#include <algorithm>

#include "connectors/lib/mysql/read_ahead.hpp"
#include "connectors/lib/sql/column_widening.hpp"
#include "connectors/lib/sql/reserved_names.hpp"

namespace sluice::mysql {
namespace {

void set_limits(Column& column, const ColumnType& type) {
  constexpr int kUint64Digits = 20;
  values::Storage& held = column.storage;
  if (const unsigned bits = type.integer_bits(); bits == 64 && type.is_unsigned) {
    held = {.kind = TypeKind::kDecimal, .precision = kUint64Digits, .has_non_finite = false};
  } else if (bits != 0 && bits != 64 && (held.kind != TypeKind::kBool || !column.chosen)) {
    held.kind = type.is_unsigned ? TypeKind::kInt64 : column.kind;
    held.max = (std::int64_t{1} << (type.is_unsigned ? bits : bits - 1)) - 1;
    held.min = -held.max - 1;
  }
  if (type.is_unsigned) held.min = 0;
  column.is_approximate = (held.kind == TypeKind::kFloat || held.kind == TypeKind::kDouble) && type.length == 0;
  column.is_padded = type.base == "char";
  if (held.kind == TypeKind::kFloat || held.kind == TypeKind::kDouble || type.base.ends_with("char")) {
    held.precision = static_cast<int>(type.length);
    held.scale = static_cast<int>(type.scale);
  } else if ((held.kind == TypeKind::kString || held.kind == TypeKind::kBinary) && type.length != 0) {
    held.max = type.length;
    if (type.base == "binary") held.min = type.length;
  }
}

void describe_values(Column& column, const ColumnType& type, std::string_view comment) {
  column.kind = type.kind();
  column.base_type = type.base;
  column.storage = type.storage();
  column.chosen = sql::type_in_comment(comment);
  set_limits(column, type);
  if (!column.chosen) return;
  if (column.chosen->accepts_count) column.storage.count_digits = column.chosen->scale;
  if (column.chosen->kind != TypeKind::kList || type.name != "json") return;
  column.storage = values::Storage::of(*column.chosen);
  column.storage.nests = true;
}

// SHOW COLUMNS reads the same for this default as for none.
bool has_empty_default(std::string_view create_statement, const Column& column) {
  const std::size_t start = create_statement.find(fmt::format("\n  {} ", column.quoted));
  if (start == std::string_view::npos) return false;
  return create_statement.substr(start, create_statement.find('\n', start + 1) - start).find(" DEFAULT ''") != std::string_view::npos;
}

}  // namespace

Statements Table::queries(const Connection& sql, std::string_view name, Use use) {
  const std::string quoted = quote_name(name);
  Statements asked{"SHOW CREATE TABLE " + quoted, "SHOW FULL COLUMNS FROM " + quoted,
                   "SHOW INDEX FROM " + quoted + " WHERE Non_unique = 0"};
  if (use == Use::kRead) return asked;
  asked.push_back(
      "SELECT 1 FROM information_schema.tables JOIN information_schema.engines USING (engine) "
      "WHERE transactions = 'YES' AND table_schema = DATABASE() AND table_name = " +
      sql.literal(name));
  return asked;
}

Table::Table(Connection& sql, std::string_view name, Use use) : name_(name), quoted_(quote_name(name)) {
  const Statements asked = queries(sql, name, use);
  const ReadAhead ahead(sql, asked);
  try {
    create_ = sql.query(asked[0]).at(0).at(1);
  } catch (const ServerError& error) {
    // Grants on columns suffice for reading, but not for this statement.
    if (use == Use::kWrite || error.number() != ER_TABLEACCESS_DENIED_ERROR) throw;
  }
  // Field, Type, Collation, Null, Key, Default, Extra, Privileges, Comment
  for (const auto& row : sql.query(asked[1])) {
    const bool generated = row.at(6).find(" GENERATED") != std::string::npos;
    Definition column{.column = {.name = row[0], .quoted = quote_name(row[0]), .generated = generated, .is_key = row[4] == "PRI"},
                      .type = ColumnType::parse(row[1]),
                      .collation = row[2],
                      .position = std::ssize(columns_) + 1,
                      .nullable = row[3] == "YES",
                      .is_indexed = !row[4].empty()};
    // MariaDB's JSON is LONGTEXT with a check.
    if (row[1] == "longtext" && create_.find(fmt::format("json_valid({})", column.column.quoted)) != std::string::npos)
      column.type.name = "json";
    describe_values(column.column, column.type, row.at(8));
    const Definition& stored = columns_[lower_case(row[0])] = std::move(column);
    const bool may_write = row.at(7).find("insert") != std::string::npos && row[7].find("update") != std::string::npos;
    if (stored.nullable && may_write && row[5].empty() && row[6].empty() && !has_empty_default(create_, stored.column))
      optional_columns_.push_back(&stored.column);
    if (row.at(2).ends_with("_ci") && (row.at(4) == "PRI" || row.at(4) == "UNI")) case_insensitive_key_ = true;
  }
  for (auto& [lower_name, each] : columns_) each.column.originals = find(values::original_column(each.column.name));
  // Table, Non_unique, Key_name, Seq_in_index, Column_name, Collation, Cardinality, Sub_part. An index on a prefix matches no key.
  for (const auto& row : sql.query(asked[2])) {
    unique_indexes_[row.at(2)].insert(row.at(7).empty() ? find(row.at(4)) : nullptr);
  }
  if (const auto key = unique_indexes_.find("PRIMARY"); key != unique_indexes_.end() && !key->second.contains(nullptr)) {
    for (const Column* const part : key->second) key_names_.push_back(part->name);
  }
  if (use == Use::kRead) return;
  if (sql.query(asked[3]).empty()) {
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
  if (found == columns_.end() && sql::is_innodb_column(name)) found = columns_.find(sql::unreserved_name(lower_case(name)));
  return found != columns_.end() ? &found->second : nullptr;
}

bool Table::has_text_column(std::string_view name) const {
  const Column* const column = find(name);
  return column != nullptr && column->kind == TypeKind::kString;
}

const Column& Table::require(std::string_view name) const {
  if (const Column* column = find(name)) return *column;
  throw ConnectorError("mysql.setup", fmt::format("table {} has no column {}", quoted_, quote_name(name)), {.hint = "Add the column."});
}

bool Table::has_unique(const Key& key) const {
  return std::ranges::any_of(unique_indexes_, [&](const auto& index) { return index.second == key; });
}

bool Table::equates_texts(const Column& column, std::string_view exact_collation) const {
  return column.kind == TypeKind::kString && definition(column.name)->collation != exact_collation;
}

void Table::require_unique(const Key& key) const {
  if (has_unique(key)) return;
  std::string names;
  for (const Column* column : key) sql::append_item(names, column->quoted);
  throw ConnectorError("mysql.setup", fmt::format("table {} has no unique index on ({})", quoted_, names), {.hint = "Add the index."});
}

}  // namespace sluice::mysql
