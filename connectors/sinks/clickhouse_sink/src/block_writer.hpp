// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include <sluice/async_sink.hpp>

#include "table.hpp"

namespace sluice::clickhouse_sink {

struct EncodedBatch {
  Batch batch;
  Completion completion;
  BulkBody rows{};
};

// Inserts several batches as one block and completes their records. One thread at a time.
//
// After a failure the daemon submits the records again, in batches with other boundaries. ClickHouse deduplicates only an identical
// block, so the writer repeats its own copy of the failed one first and then skips those records.
class BlockWriter {
 public:
  BlockWriter(Table& table, Size max_request);

  void write(std::span<const EncodedBatch> batches);

 private:
  struct FailedBlock {
    std::string rows;
    std::string token;
    std::unordered_set<std::string> records{};  // deduplication keys
  };

  void repeat_failed_block();
  void gather(const EncodedBatch& encoded);
  void insert(std::span<const EncodedBatch> batches, std::uint32_t first, std::uint32_t end);
  void complete_settled(std::span<const EncodedBatch> batches);

  Table& table_;
  Size max_request_;
  std::string token_prefix_;  // random, so that a deliberate replay of old offsets is inserted again
  std::uint64_t blocks_ = 0;
  BulkBody body_;
  std::optional<FailedBlock> failed_;
  std::unordered_set<std::string> inserted_;  // records of repeated blocks that are not completed yet
};

}  // namespace sluice::clickhouse_sink
