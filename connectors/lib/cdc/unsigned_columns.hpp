// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <string>

#include <sluice/change/closest_type.hpp>
#include <sluice/change/table_schema.hpp>

namespace sluice::cdc {

// Caches the result of mark_unsigned_columns for a sink that has unsigned integers. One thread at a time.
class UnsignedColumns {
 public:
  // `table` describes the record, and may be null. The result is valid until the next call, and as long as `table`.
  [[nodiscard]] const TableSchema* mark(const Record& record, const TableSchema* table) {
    if (table == nullptr || std::ranges::none_of(table->columns, may_be_unsigned, &TableColumn::type)) return table;
    const std::string_view header = header_or_empty(record, kColumnsHeader);
    if (header != header_ || *table != unmarked_) {
      TableSchema marked = *table;
      mark_unsigned_columns(header, marked);
      marked_ = std::move(marked);
      unmarked_ = *table;
      header_ = header;
    }
    return &marked_;
  }

 private:
  // `marked_` follows from these two.
  std::string header_;
  TableSchema unmarked_;
  TableSchema marked_;
};

}  // namespace sluice::cdc
