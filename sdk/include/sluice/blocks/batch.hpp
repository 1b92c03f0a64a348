// SPDX-License-Identifier: Apache-2.0
// The arguments of Sink::write_blocks.
#pragma once

#include <algorithm>
#include <deque>

#include <sluice/abi/blocks.h>
#include <sluice/blocks/block.hpp>
#include <sluice/record.hpp>

namespace sluice {

// The rows [first, first + count) of a block.
struct BlockRows {
  blocks::Block block;
  std::uint32_t first = 0;
  std::uint32_t count = 0;
  std::uint64_t offset = 0;  // of row `first`

  [[nodiscard]] std::uint64_t next_offset() const { return offset + count; }
  [[nodiscard]] std::vector<blocks::Cursor> cursors() const { return block.cursors(first); }
};

// Rows of one partition with consecutive offsets, in at least one block. Valid during the call that passes it.
class BlockBatch {
 public:
  // Throws FatalError if a block or range is invalid.
  BlockBatch(const sluice_batch& abi, const sluice_row_range* ranges);
  BlockBatch(const BlockBatch&) = delete;
  BlockBatch& operator=(const BlockBatch&) = delete;

  [[nodiscard]] std::uint32_t size() const { return static_cast<std::uint32_t>(blocks_.size()); }
  [[nodiscard]] const BlockRows& operator[](std::uint32_t index) const { return blocks_[index]; }
  [[nodiscard]] auto begin() const { return blocks_.begin(); }
  [[nodiscard]] auto end() const { return blocks_.end(); }
  [[nodiscard]] std::uint64_t next_offset() const { return blocks_.back().next_offset(); }

  // The first given row of each block, as a record. A sink can choose a block's table with the code that it has for records.
  [[nodiscard]] const Batch& first_records() const { return first_records_; }
  // Expands row `row` of the given rows of block `index`. It is slow, and the record lives as long as this batch.
  [[nodiscard]] Record record(std::uint32_t index, std::uint32_t row) const;

 private:
  struct Expanded {
    std::deque<std::string> texts{};
    std::vector<sluice_header> headers{};
    sluice_record record{};
  };

  Batch carriers_;
  std::vector<BlockRows> blocks_;
  mutable std::deque<Expanded> expanded_;
  std::vector<sluice_record> firsts_;
  sluice_batch firsts_abi_;
  Batch first_records_{firsts_abi_};
};

// Reports the rows that a sink took, by offset. The host gives it the other rows as records, so they must have left no effect.
// "Accepted" and "durable" mean what they do in WriteResult.
class BlockResult {
 public:
  BlockResult(sluice_write_result& abi, std::uint32_t& declined_rows) : abi_(abi), declined_rows_(declined_rows) {}
  BlockResult(const BlockResult&) = delete;
  BlockResult& operator=(const BlockResult&) = delete;

  void accept_until(std::uint64_t next_offset) { abi_.accepted_next = next_offset; }
  void deliver_until(std::uint64_t next_offset) {
    accept_until(next_offset);
    abi_.durable_next = std::max(abi_.durable_next, next_offset);
  }
  void durable_until(std::uint64_t next_offset) { abi_.durable_next = next_offset; }
  void durable_until(const Assignment& partition, std::uint64_t next) { abi_.durable(abi_.host_data, &partition.abi(), next); }
  // Asks for only the next `rows` rows as records, and for the rest as blocks again. The host sends more records if little was accepted.
  void decline_only(std::uint32_t rows) { declined_rows_ = rows; }

 private:
  sluice_write_result& abi_;
  std::uint32_t& declined_rows_;
};

}  // namespace sluice
