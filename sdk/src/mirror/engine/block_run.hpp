// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <sluice/blocks/batch.hpp>

#include "mirror_transaction.hpp"

namespace sluice::mirror {

// Returns stream/topic.
[[nodiscard]] inline std::string topic_of(const Batch& batch) {
  return std::string(batch.stream()).append("/").append(batch.topic());
}

// Applies consecutive batches of one partition in one MirrorTransaction. They all begin with snapshot rows, or all with mixed blocks.
class BlockRun {
 public:
  // Locks the partition's offset, and writes nothing. `queue` keeps the partition's incomplete source transaction.
  BlockRun(MirrorTransaction& transaction, Store& store, const BlockBatch& first, std::string queue, const Context& context);

  // Applies a prefix of the rows, and returns the offset after it.
  [[nodiscard]] std::uint64_t append(const BlockBatch& batch);
  // Commits the rows with their offset.
  [[nodiscard]] MirrorTransaction::Result commit();

  [[nodiscard]] const std::string& topic() const { return topic_; }
  // Whether the last changes wait in the queue. Nothing if no mixed block has been applied.
  [[nodiscard]] std::optional<bool> ends_inside_transaction() const { return ends_inside_transaction_; }

 private:
  [[nodiscard]] std::uint64_t append_snapshot_rows(const BlockBatch& batch);
  [[nodiscard]] std::uint64_t append_changes(const BlockBatch& batch);
  // The offset after the last complete source transaction in the first `count` blocks.
  [[nodiscard]] std::uint64_t end_of_transactions(const BlockBatch& batch, std::uint32_t count);

  MirrorTransaction& transaction_;
  Store& store_;
  const Context& context_;
  const std::string topic_;
  const std::string queue_;
  Progress progress_;
  const bool takes_rows_;
  std::optional<bool> ends_inside_transaction_;
};

}  // namespace sluice::mirror
