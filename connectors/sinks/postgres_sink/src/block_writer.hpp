// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <sluice/blocks/batch.hpp>

#include "cell_rule.hpp"
#include "change_writer.hpp"
#include "connectors/lib/sql/block_changes.hpp"

namespace sluice::postgres {

// Writes the rows of one block. Cells that need no conversion go straight into COPY. Any other row becomes a change for the ChangeWriter,
// which continues the same COPY.
//
// CSV files and database snapshots take this path. A transform, payload_column, follow_description, upserts, updates and a `table` that
// depends on the record turn it off.
class BlockWriter {
 public:
  struct Options {
    ChangeWriter::Options change = {};
    bool widens_for_values = false;  // each row may widen a column whose type the sink has chosen
  };

  BlockWriter(ChangeWriter& changes, const SinkConfig& config, const rows::Description& description, const Options& options);

  // `first` is the change of the first row, which must be new. Returns false if only that row was written.
  // The server's errors can surface in a later write or in finish.
  [[nodiscard]] bool write(const RowChange& first, const BlockRows& rows);

 private:
  // Derives the rules from the statement of the last change.
  void plan(const blocks::Block& block);
  // Whether the cell can go straight into COPY. It may become text.
  [[nodiscard]] bool passes(std::size_t column);
  void print_if_typed(std::size_t column);
  void write_converted(const RowChange& first, const blocks::Template& shape);
  void write_change(RowChange& change);

  ChangeWriter& changes_;
  const SinkConfig& config_;
  const rows::Description& description_;
  Options options_;
  std::string planned_sql_;
  std::vector<CellRule> rules_;  // for each column of the block
  std::vector<blocks::Cursor> cursors_;
  std::vector<blocks::Cell> cells_;
  std::vector<std::string> printed_;
  std::vector<EncodedCell> encoded_;
  Tuple row_;
  RowChange first_;
  sql::BlockChanges converted_{"postgres.record"};
  const RowChange* change_ = nullptr;  // the last one that was written
};

}  // namespace sluice::postgres
