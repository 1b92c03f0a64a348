// SPDX-License-Identifier: Apache-2.0
#include "bulk_dialect.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::mysql_sink {

// A value that is only compared need not fit the column.
std::string MysqlBulkDialect::literal(std::size_t level, const cdc::ColumnValue& value) {
  const Table& target = live(level);
  JsonDocument document;
  RowChange change{.values = {{.name = value.column, .value = document.parse(value.value), .column = &target.require(value.column)}},
                   .source_columns = operation_.source_columns};
  const bool is_assigned = level == 0 && std::ranges::count(operation_.change.values, value) > 0;
  if (is_assigned) writer_.prepare(target, change);
  std::string text;
  append_value(sql_, target, change, change.values.at(0), text);
  return text;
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
    if (column != nullptr && column->kind == ColumnKind::kDateTime && !column->generated) names.push_back(tracked.target_name());
  }
  return names;
}

}  // namespace sluice::mysql_sink
