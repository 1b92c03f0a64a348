// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include <sluice/change/headers.hpp>
#include <sluice/change/table_schema.hpp>

#include "connectors/lib/sql/stored_names.hpp"

namespace sluice::sql {

// What cdc::kWholeRowHeader says about the current record.
class WholeRow {
 public:
  // Returns true if the answer differs from that for the previous record.
  bool read(const Record& record) {
    const bool was_set = std::exchange(is_set_, header_or_empty(record, cdc::kWholeRowHeader) == "true");
    return was_set != is_set_;
  }

  [[nodiscard]] bool is_set() const { return is_set_; }

  // Whether the column must become null if the row has no field for it.
  [[nodiscard]] bool covers(std::string_view column) const { return is_set_ && !column.starts_with("_sluice_"); }

  // Rejects a tombstone whose bare key belongs to another column than `key`, where it would delete no row or a wrong one.
  void check_tombstone(const Record& record, std::span<const std::string> key, std::string_view error_code) {
    if (header_or_empty(record, cdc::kWholeRowHeader).empty() || key.size() != 1 || record.key_or_empty().starts_with('{')) return;
    const TableSchema* const table = schemas_.read(record);
    if (table == nullptr) return;
    const auto declared = std::ranges::find_if(table->columns, &TableColumn::key);
    if (declared == table->columns.end() || is_column_of(declared->name, key.front())) return;
    throw RecordError(std::string(error_code),
                      fmt::format("the tombstone has the key {}, but the sink finds rows by {}", quote(declared->name), quote(key.front())),
                      {.hint = "Make the source's key the table's key, or delete the row yourself."});
  }

 private:
  static bool is_column_of(std::string_view field, std::string_view column) {
    return same_ignoring_case(field, column) || is_stored_as(field, column);
  }

  bool is_set_ = false;
  TableSchemaReader schemas_;
};

}  // namespace sluice::sql
