// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/change/column_options.hpp>
#include <sluice/change/table.hpp>
#include <sluice/json_document.hpp>

namespace sluice::sql {

// Reads cdc::kColumnOptionsHeader. Throws RecordError if the header is not JSON.
class ColumnOptions {
 public:
  // `header` may be empty, and `described` null. Both outlive the object.
  ColumnOptions(std::string_view header, const TableSchema* described) : described_(described) {
    if (!header.empty() && described != nullptr) columns_ = document_.parse(header);
  }

  // The result does not exist if the column lacks the option.
  [[nodiscard]] JsonValue find(std::string_view column, std::string_view option) const {
    std::size_t position = 0;
    for (const JsonValue options : columns_) {
      if (position < described_->columns.size() && described_->columns[position++].name == column) return options[option];
    }
    return {};
  }

 private:
  const TableSchema* described_;
  JsonDocument document_;
  JsonValue columns_;
};

}  // namespace sluice::sql
