// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>

#include "core/storage/io_queue.hpp"

namespace sluice::node {

inline constexpr std::size_t kCompactionKeyBytes = 64U << 20;

// Lets the partitions of a shard compact one at a time, in the order in which they asked. This bounds the memory and the I/O threads that
// compaction takes. Runs on the shard's thread, and must be owned by a shared_ptr.
class CompactionQueue : public std::enable_shared_from_this<CompactionQueue> {
 public:
  // The right to run a pass. Destroying it admits the next partition.
  using Turn = std::shared_ptr<void>;

  explicit CompactionQueue(storage::IoQueue& io, std::size_t key_bytes = kCompactionKeyBytes) : io_(io), key_bytes_(key_bytes) {}

  // `granted` may run inside the call.
  void request(std::move_only_function<void(Turn)> granted);
  [[nodiscard]] storage::IoQueue& io() const { return io_; }
  [[nodiscard]] std::size_t key_bytes() const { return key_bytes_; }

 private:
  void grant();

  storage::IoQueue& io_;
  std::size_t key_bytes_;
  std::deque<std::move_only_function<void(Turn)>> waiting_;  // one per partition
  bool taken_ = false;
  bool granting_ = false;
};

}  // namespace sluice::node
