// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/blocks/block.hpp>

#include "connectors/lib/parquet/row_converter.hpp"

namespace sluice::parquet {

// A sink takes the rest of a block as records after expanding this many rows itself. Each reads the lengths of all earlier rows.
inline constexpr unsigned kRecordsPerBlockMax = 32;

// Whether the records of a block differ only in the members of a plain row, or in `after` and `source.index` of a change event.
[[nodiscard]] bool has_uniform_rows(const blocks::Template& shape);

// Converts consecutive rows of a block from their cells, with the result that their records would have. The caller converts one row as a
// record. That model gives the schema, and the values that all rows share. One thread at a time.
class BlockReader {
 public:
  struct Model {
    std::uint32_t index;  // in the block
    const Schema& schema;
    const Row& row;
    bool is_unwrapped;  // the row holds only a change event's `after`
  };

  explicit BlockReader(std::size_t max_columns) : converter_(max_columns) {}

  // Requires has_uniform_rows(). Returns false if the model is unusual. The block, schema and row must outlive the calls of next().
  [[nodiscard]] bool start_after(const blocks::Block& block, const Model& model);
  // Converts the next row, which must exist. Returns null if it needs the record path, because a value is invalid, does not fit exactly or
  // changes the schema. Call start_after() again then.
  [[nodiscard]] const Row* next();

 private:
  [[nodiscard]] std::optional<ColumnId> member(std::optional<ColumnId> parent, std::string_view name) const;
  [[nodiscard]] bool convert_cells();

  RowConverter converter_;
  const Schema* schema_ = nullptr;
  std::vector<blocks::Cursor> cursors_;
  std::vector<ColumnId> columns_;  // for each cursor
  Row row_;
  std::size_t shared_cells_ = 0;           // at the front of row_
  std::optional<std::size_t> index_cell_;  // the position of `source.index` among them
  std::uint64_t index_ = 0;
  std::uint64_t index_step_ = 0;
};

}  // namespace sluice::parquet
