// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/cdc/cell.hpp"

namespace sluice::postgres {

// Rows that own their values.
class RowBlock {
 public:
  void add(const cdc::Tuple& row);
  // Adds a row of `width` columns that is in COPY's text format, with its newline. Throws ConnectorError if it is malformed.
  void add_copy_row(std::string_view line, std::size_t width);
  // Points `row` at the values of one row. They stay valid while the block is unchanged and not moved.
  void read(std::size_t index, cdc::Tuple& row) const;
  // Makes space for `rows` rows like those that it has, within about `bytes_max`.
  void reserve(std::size_t rows, std::size_t bytes_max);
  void clear() {
    text_.clear();
    cells_.clear();
    rows_ = 0;
  }
  [[nodiscard]] std::size_t size() const { return rows_; }
  [[nodiscard]] std::size_t bytes() const { return text_.size() + (cells_.size() * sizeof(Stored)); }

 private:
  struct Stored {
    std::size_t end : 48;
    cdc::Cell::Kind kind : 8;
    blocks::Encoding encoding : 8;
  };

  void end_cell(std::size_t end, cdc::Cell::Kind kind, blocks::Encoding encoding = {}) {
    cells_.push_back({.end = end & (SIZE_MAX >> 16U), .kind = kind, .encoding = encoding});
  }

  std::string text_;  // a separator follows each cell, so that a line without escapes is copied in one piece
  std::vector<Stored> cells_;
  std::size_t rows_ = 0;
};

}  // namespace sluice::postgres
