// SPDX-License-Identifier: Apache-2.0
// A database source writes bytes as \x and hexadecimal digits. A text column gets the text that the bytes spell instead.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include <sluice/mirror/bulk_operation.hpp>
#include <sluice/mirror/row_change.hpp>

#include "connectors/lib/rows/description.hpp"

namespace sluice::sql {

class BytesAsText {
 public:
  // Whether the target's column of this name is a text column.
  using IsText = std::function<bool(std::string_view column)>;

  // Without `native_types`, the sink itself creates text columns for bytes that do not come with a database's text.
  BytesAsText(std::string_view error_code, bool native_types) : error_code_(error_code), native_types_(native_types) {}

  // Converts the binary values for text columns. Call it once for a change. The values are valid
  // until the next call. Throws RecordError if the bytes are not UTF-8.
  void convert(mirror::RowChange& change, const rows::Description& row, const IsText& is_text);
  // Whether `convert` takes the field's values for bytes.
  [[nodiscard]] bool is_binary(const rows::Description& row, const mirror::Field& field) const;

  // Converts the JSON `value` of a bulk change for a text column of `table`. Returns false if its bytes are not UTF-8.
  [[nodiscard]] static bool convert(const mirror::TrackedTable& table, std::string_view column, std::string& value);

 private:
  void convert(mirror::Field& field);

  const std::string_view error_code_;
  const bool native_types_;
  std::deque<JsonDocument> documents_;
  std::size_t used_documents_ = 0;
};

}  // namespace sluice::sql
