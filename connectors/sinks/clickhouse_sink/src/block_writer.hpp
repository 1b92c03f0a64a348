// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "queued_batch.hpp"
#include "server.hpp"

namespace sluice::clickhouse_sink {

// Inserts several batches as one block per table and completes their records. One thread at a time.
//
// After a failure the daemon submits the records again, in batches with other boundaries. ClickHouse deduplicates only an identical
// block, so the writer repeats its own copy of the failed one first and then skips those records.
//
// From ClickHouse 22.2, a table stores a repeated INSERT once if it is replicated or has non_replicated_deduplication_window, as the sink's
// tables without a key do. For larger parts, raise insert_rows, max_request_size and batching.max_unacked_records together, which costs
// memory.
class BlockWriter {
 public:
  BlockWriter(Server& server, Size max_request) : server_(server), max_request_(max_request) {}

  // `ordered`: a retried record holds back the later records of its partition.
  void write(std::span<const QueuedBatch> batches, bool ordered);
  // While the writer has such a copy, gives a connection failure a `retry_after`, so that the host does not reopen the sink. Thread-safe.
  [[nodiscard]] Outcome without_reopening(Outcome failure) const;

 private:
  struct Row {
    const QueuedBatch* source;
    std::uint32_t index;
    std::size_t partition;
    const Outcome* failure = nullptr;

    [[nodiscard]] std::string key() const { return dedup_key(source->batch, source->batch[index]); }
  };
  struct FailedBlock {
    std::string rows;
    std::string token;
    std::unordered_set<std::string> records{};  // deduplication keys
    bool blamed = false;                        // one of them has failed alone, so the daemon may have given up on it
  };
  using RowsByTable = std::map<std::string_view, std::vector<std::size_t>>;

  [[nodiscard]] RowsByTable gather(std::span<const QueuedBatch> batches, bool ordered);
  // Returns the failure of the rows that are not settled, or null.
  [[nodiscard]] const Outcome* write_table(const std::string& table, std::span<const std::size_t> rows);
  void repeat_failed_block(const std::string& table, std::span<const std::size_t> rows);
  void note_blame(const Row& row);
  void insert(const std::string& table, std::span<const std::size_t> rows, std::uint32_t first, std::uint32_t end);
  void complete(std::size_t partitions, bool ordered);

  Server& server_;
  Size max_request_;
  std::vector<Row> rows_;
  std::deque<Outcome> outcomes_;                              // those that rows_ points to
  std::map<std::string_view, std::string_view> conversions_;  // by table
  BulkBody body_;
  std::map<std::string, FailedBlock> failed_;
  std::unordered_set<std::string> inserted_;       // records that are stored but not completed yet
  std::atomic<bool> prevents_duplicates_ = false;  // failed_ or inserted_ has entries
};

}  // namespace sluice::clickhouse_sink
