// SPDX-License-Identifier: Apache-2.0
// PostgreSQL pads a char(n) with spaces, and ignores them when it compares. Other databases would compare them.
//
// A consumer finds a row by the text of its key. A source therefore stores `trim_padding` when it first starts, and keeps that choice.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/change_event.hpp>

#include "connectors/lib/cdc/cell.hpp"

namespace sluice::cdc {

inline constexpr const char* kTrimPaddingDescription =
    "Send `char(n)` without its trailing spaces. The value at the connector's first start stays in effect, so that no key changes.";

// False for a bpchar without a length, which has only the spaces that were written.
[[nodiscard]] inline bool is_padded(const ColumnDescription& column) {
  const bool is_domain = !column.base_type.empty();
  const std::string& modifier = is_domain ? column.base_modifier : column.native_modifier;
  return (is_domain ? column.base_type : column.native_type) == std::to_string(oid::kBpchar) && !modifier.starts_with('-');
}

// Removes the padding from the rows of one table.
class PaddingTrimmer {
 public:
  PaddingTrimmer() = default;
  explicit PaddingTrimmer(const std::vector<ColumnDescription>& columns) {
    for (std::size_t i = 0; i < columns.size(); ++i) {
      if (is_padded(columns[i])) positions_.push_back(i);
    }
  }

  [[nodiscard]] bool empty() const { return positions_.empty(); }

  void trim(Tuple& row) const {
    for (const std::size_t position : positions_) {
      if (position >= row.size() || row[position].kind != Cell::Kind::kText) continue;
      std::string_view& text = row[position].text;
      text = text.substr(0, text.find_last_not_of(' ') + 1);
    }
  }

 private:
  std::vector<std::size_t> positions_;
};

}  // namespace sluice::cdc
