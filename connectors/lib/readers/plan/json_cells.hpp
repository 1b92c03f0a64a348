// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <sluice/json_document.hpp>

#include "connectors/lib/readers/cell_row.hpp"

namespace sluice::readers {

// The members of a file's JSON rows as cells, so that the sink need not parse each row. The cells expand to the same JSON value, without
// its spaces and optional escapes.
class JsonCells final : public CellRow {
 public:
  // Returns false from the first row that has a nested value, or other names than the first row. A file that alternates between two forms
  // would otherwise make tiny blocks. `text` must stay valid until the next call. The survey has validated it; otherwise this may throw
  // BadRow.
  [[nodiscard]] bool set(std::string_view text);

  std::string_view text() override { return text_; }
  void add_cells(blocks::Builder& builder) const override;
  [[nodiscard]] const std::vector<std::string>& names() const override { return names_; }
  [[nodiscard]] std::size_t row_bytes() const override { return bytes_; }

 private:
  // Splits a row without escapes, several times faster than the parser. Returns false for any other row.
  [[nodiscard]] bool split(std::string_view text);
  [[nodiscard]] bool take_names(JsonValue row);
  [[nodiscard]] bool take_values(JsonValue row);

  JsonDocument document_;
  std::string_view text_;
  std::vector<std::string> names_;
  std::vector<std::string> quoted_names_;
  std::vector<blocks::Cell> cells_;
  std::size_t bytes_ = 0;
  bool is_uniform_ = true;
};

}  // namespace sluice::readers
