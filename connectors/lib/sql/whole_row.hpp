// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <sluice/change/table_schema.hpp>
#include <sluice/json_document.hpp>

#include "connectors/lib/sql/stored_names.hpp"

namespace sluice::sql {

// What cdc::kWholeRowHeader says about the current record.
class WholeRow {
 public:
  // Returns true if the header differs from that of the previous record. Throws RecordError.
  bool read(const Record& record) {
    const std::string_view header = header_or_empty(record, cdc::kWholeRowHeader);
    if (header == header_) return false;
    JsonDocument document;
    const JsonValue list = header.starts_with('[') ? document.parse(header) : JsonValue();
    fields_.clear();
    for (const JsonValue field : list) fields_.emplace_back(field.text());
    header_ = header;
    return true;
  }

  [[nodiscard]] bool is_set() const { return header_ == "true" || !fields_.empty(); }

  // Whether the column must become null if the row has no field for it.
  [[nodiscard]] bool covers(std::string_view column) const {
    if (!is_set() || column.starts_with("_sluice_")) return false;
    return fields_.empty() || std::ranges::any_of(fields_, [&](const std::string& field) { return is_column_of(field, column); });
  }

  // Rejects a tombstone whose bare key belongs to another column than `key`, where it would delete no row or a wrong one.
  void check_tombstone(const Record& record, std::span<const std::string> key, std::string_view error_code) {
    if (!is_set() || key.size() != 1 || record.key_or_empty().starts_with('{')) return;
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

  std::string header_;
  std::vector<std::string> fields_;  // empty unless the header lists them
  TableSchemaReader schemas_;
};

}  // namespace sluice::sql
