// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>

namespace sluice::kafka_api {

// The bytes of all Produce requests in progress. Thread-safe.
class ProduceMemory {
 public:
  // Half of a partition's own limit. Producers wait here, because a refusal by the partition could reorder their batches.
  static constexpr std::size_t kBytesMax = 32U << 20;

  // A single request is admitted whatever its size.
  [[nodiscard]] bool try_reserve(std::size_t bytes) {
    const std::lock_guard lock(mutex_);
    if (is_closed_ || (bytes_ != 0 && bytes_ + bytes > kBytesMax)) return false;
    bytes_ += bytes;
    return true;
  }

  void resize(std::size_t from, std::size_t to) {
    const std::lock_guard lock(mutex_);
    bytes_ = bytes_ - from + to;
    if (is_closed_ && bytes_ == 0) drained_.notify_all();
  }

  // Admits no more requests, and waits for those in progress.
  void drain(std::chrono::milliseconds timeout) {
    std::unique_lock lock(mutex_);
    is_closed_ = true;
    drained_.wait_for(lock, timeout, [this] { return bytes_ == 0; });
  }

 private:
  std::mutex mutex_;
  std::condition_variable drained_;
  std::size_t bytes_ = 0;
  bool is_closed_ = false;
};

}  // namespace sluice::kafka_api
