// SPDX-License-Identifier: Apache-2.0
#include "bulk_dialect.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::mysql_sink {

// A value that is only compared need not fit the column.
std::string MysqlBulkDialect::literal(std::size_t level, const cdc::ColumnValue& value) {
  const Table& target = live(level);
  JsonDocument document;
  RowChange change{.values = {{.name = value.column, .value = document.parse(value.value), .column = &target.require(value.column)}}};
  const rows::Description& row = writer_.describer().describe(operation_);
  const bool is_assigned = level == 0 && std::ranges::count(operation_.change.values, value) > 0;
  if (is_assigned) writer_.prepare(target, change, row);
  std::string text;
  append_value(sql_, row.has_database_text, change.values.at(0), text);
  return text;
}

bool MysqlBulkDialect::selects_by_misfits() {
  const cdc::BulkChange& change = operation_.change;
  bool found = false;
  const auto check = [&](std::size_t level, const std::string& name) { found = found || live(level).require(name).originals != nullptr; };
  for (std::size_t level = 0; level < change.path.size(); ++level) {
    for (const std::string& name : change.path[level].columns) check(level, name);
    for (const std::string& name : change.path[level].referenced) check(level + 1, name);
  }
  for (const cdc::BulkChange::Term& term : change.terms) check(change.path.size(), term.column);
  return found;
}

std::vector<cdc::ColumnValue> MysqlBulkDialect::values_with_originals() {
  std::vector<cdc::ColumnValue> all = operation_.change.values;
  JsonDocument document;
  for (const cdc::ColumnValue& value : operation_.change.values) {
    RowChange change{.values = {{.name = value.column, .value = document.parse(value.value)}}};
    writer_.prepare(live(0), change, writer_.describer().describe(operation_));
    const Field& last = change.values.back();
    if (std::ranges::count(all, last.name, &cdc::ColumnValue::column) == 0)
      all.push_back({.column = std::string(last.name), .value = last.value.is_null() ? "null" : cdc::json_quote(last.bytes)});
  }
  return all;
}

// The first test can use an index.
std::string MysqlBulkDialect::equal(std::size_t level, const std::string& name, const std::string& left, const std::string& right) {
  if (!live(level).equates_texts(live(level).require(name), writer_.exact_collation())) return BulkDialect::equal(level, name, left, right);
  return fmt::format("{0} = {1} AND CAST(CONVERT({0} USING utf8mb4) AS BINARY) = CAST(CONVERT({1} USING utf8mb4) AS BINARY)", left, right);
}

// A cascade or a new column does not trigger ON UPDATE CURRENT_TIMESTAMP at the source.
std::vector<std::string> MysqlBulkDialect::self_updating_columns() {
  std::vector<std::string> names;
  for (const mirror::TrackedColumn& tracked : operation_.tables.at(0)->columns) {
    const Column* const column = live(0).find(tracked.target_name());
    if (column != nullptr && column->kind == TypeKind::kTimestamp && !column->generated) names.push_back(tracked.target_name());
  }
  return names;
}

}  // namespace sluice::mysql_sink
