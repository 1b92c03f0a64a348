// SPDX-License-Identifier: Apache-2.0
#include "bulk_dialect.hpp"

#include <algorithm>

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

}  // namespace sluice::mysql_sink
