// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/json_document.hpp>

#include "connectors/lib/rows/description.hpp"

namespace sluice::sql {

// Reads cdc::kColumnOptionsHeader. Throws RecordError if the header is not JSON.
class ColumnOptions {
 public:
  // `row` outlives the object.
  explicit ColumnOptions(const rows::Description& row) : row_(row) {
    if (!row.column_options.empty()) columns_ = document_.parse(row.column_options);
  }

  // The result does not exist if the column lacks the option.
  [[nodiscard]] JsonValue find(std::string_view column, std::string_view option) const {
    std::size_t position = 0;
    for (const JsonValue options : columns_) {
      if (position < row_.columns.size() && row_.columns[position++].name == column) return options[option];
    }
    return {};
  }

 private:
  const rows::Description& row_;
  JsonDocument document_;
  JsonValue columns_;
};

}  // namespace sluice::sql
