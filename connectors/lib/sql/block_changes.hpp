// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <span>
#include <string>
#include <string_view>

#include <sluice/blocks/block.hpp>
#include <sluice/mirror/row_change.hpp>

namespace sluice::sql {

// Builds the change of a block's row from the change of its first row, without expanding the row's record.
class BlockChanges {
 public:
  // `record_error` is the code of a rejected record, and must outlive this object.
  explicit BlockChanges(std::string_view record_error) : record_error_(record_error) {}

  // `first` has one value for each column of `shape`, and `cells` one cell, which is not typed. The result is valid until the next call.
  // Throws RecordError if a cell is not one JSON value.
  [[nodiscard]] mirror::RowChange& of_row(const mirror::RowChange& first, const blocks::Template& shape,
                                          std::span<const blocks::Cell> cells);

 private:
  std::string_view record_error_;
  mirror::RowChange change_;
  std::string json_;
  JsonDocument document_;
};

}  // namespace sluice::sql
