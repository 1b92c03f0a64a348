// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <sluice/blocks/builder.hpp>

namespace sluice::readers {

// A row that a consumer can take as a JSON object or as the cells of a block.
class CellRow {
 public:
  virtual ~CellRow() = default;

  [[nodiscard]] virtual std::string_view text() = 0;
  // Adds one cell for each of names(). They expand to text(), and have at most row_bytes() of text.
  virtual void add_cells(blocks::Builder& builder) const = 0;
  [[nodiscard]] virtual const std::vector<std::string>& names() const = 0;
  [[nodiscard]] virtual std::size_t row_bytes() const = 0;
};

}  // namespace sluice::readers
