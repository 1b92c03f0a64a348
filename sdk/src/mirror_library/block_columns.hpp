// SPDX-License-Identifier: Apache-2.0
// Gives the library's caller the columns of a row block in Arrow's memory layout. sluice/blocks.py reads them.
#pragma once

#include <string>

#include <sluice/blocks/batch.hpp>

#include "column_decoder.hpp"

namespace sluice::mirror {

// Appends `part` to `data` at an aligned position, and its range to the items of a JSON array.
void append_data_part(std::string_view part, std::string& data, std::string& ranges);

// After a function has returned false, the results must be discarded.
class BlockColumns {
 public:
  explicit BlockColumns(const BlockRows& rows) : rows_(rows) {}

  // Adds the cells of a column as strings. False if one is not UTF-8.
  [[nodiscard]] bool add_texts(std::size_t index);
  // Adds the values that `decoder` gives for the expanded records. False unless each of them is valid and fits exactly.
  [[nodiscard]] bool add_values(std::size_t index, const ColumnDecoder::Column& column, ColumnDecoder& decoder);
  [[nodiscard]] bool has_only_nulls(std::size_t index) const { return rows_.block.columns()[index].null_cells == rows_.block.rows(); }

  // A JSON array of the Python SDK's ColumnBuffers, whose buffers are ranges of data().
  [[nodiscard]] std::string list() const { return '[' + items_ + ']'; }
  [[nodiscard]] std::string& data() { return data_; }

 private:
  template <typename Buffers>
  [[nodiscard]] bool add(std::size_t index, std::string_view name, Buffers buffers);

  const BlockRows& rows_;
  std::string items_;
  std::string data_;
};

}  // namespace sluice::mirror
