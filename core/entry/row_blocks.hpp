// SPDX-License-Identifier: Apache-2.0
// The row blocks of an entry with flag::kRowBlocks, and their expansion to records: docs/internals/row-blocks.md.
#pragma once

#include <vector>

#include <sluice/blocks/mixed.hpp>

#include "core/entry/batch.hpp"

namespace sluice::entry {

struct StoredBlock {
  U128 first_id;  // the low word counts up from row to row
  blocks::Block block;
};

// Checks that every row is within the limits of a record. Errors: entry.bad_record, entry.record_too_large.
[[nodiscard]] Result<void> check_block(const blocks::Block& block);
void append_block(ByteVector& out, const blocks::Block& block, U128 first_id);
// Reads what append_block() wrote. Errors: entry.bad_shape, entry.newer_release, and those of check_block().
[[nodiscard]] Result<std::vector<StoredBlock>> parse_blocks(Bytes bytes, std::uint32_t rows);

struct BlockEntry {
  BatchView::Buffer inflated;  // null if the blocks refer to the entry itself
  std::vector<StoredBlock> blocks;

  [[nodiscard]] static Result<BlockEntry> parse(const EntryView& entry, BatchView::Buffer (*allocate)(std::size_t) = BatchView::new_buffer);
};

// Expands a checked block row by row.
class BlockRecords {
 public:
  explicit BlockRecords(const StoredBlock& stored, std::uint32_t first_row = 0);

  // The row must exist. The record is valid until the next call.
  [[nodiscard]] const RecordView& next();

 private:
  struct PartHeaders {
    Headers headers;
    bool is_final = false;  // they are encoded, and constant
  };

  blocks::RecordExpander expander_;
  std::vector<PartHeaders> parts_;
  RecordView record_;
};

}  // namespace sluice::entry
