// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <utility>

namespace sluice::node {

inline constexpr std::size_t kElectionsPerShard = 128;

// Limits the elections that one shard has started and not finished. Waiting groups are served in order. Runs on the shard.
class ElectionSlots {
 public:
  // Is offered a slot, and returns whether it took it. Must not call this object.
  using Waiter = std::function<bool()>;

  explicit ElectionSlots(std::size_t count = kElectionsPerShard) : free_(count) {}

  [[nodiscard]] bool try_take() {
    if (free_ == 0) return false;
    --free_;
    return true;
  }
  // For a group whose try_take() has failed, and that is not waiting already.
  void wait(Waiter waiter) { waiters_.push_back(std::move(waiter)); }
  void release() {
    while (!waiters_.empty()) {
      const Waiter next = std::move(waiters_.front());
      waiters_.pop_front();
      if (next()) return;
    }
    ++free_;
  }

 private:
  std::size_t free_;
  std::deque<Waiter> waiters_;
};

}  // namespace sluice::node
