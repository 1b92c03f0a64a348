// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>

#include "core/base/ids.hpp"
#include "core/client/types.hpp"
#include "runtime/pipeline/status.hpp"

namespace sluice::pipeline {

// The offsets [first, end) of one partition.
struct FailedRange {
  Offset first;
  Offset end;

  [[nodiscard]] bool contains(Offset offset) const { return first <= offset && offset < end; }
};

struct UnblockedRecord {
  client::TopicName topic;
  PartitionIndex partition;
  Offset offset;
  Problem problem;
  bool is_change_event = false;  // it stays, because a copy of its table would be wrong without it
};

// Finds the record that blocks a sink, on an operator's request. A failed write seldom says which record caused it. The sink's next session
// therefore writes that range one record at a time, and makes a dead letter of the first record that fails.
// Shared by the instances and sessions of one sink. Thread-safe.
class BlockingRecord {
 public:
  // --- the workers
  // Remembers the latest failed write, unless a search is running.
  void write_failed(client::PartitionRef partition, FailedRange range);
  // The range that a running search covers in this partition.
  [[nodiscard]] std::optional<FailedRange> searched_range(client::PartitionRef partition) const;
  // Returns whether the record is to become a dead letter. It is not if the search has ended, or if it is a change event.
  [[nodiscard]] bool claim(UnblockedRecord record);
  void committed(client::PartitionRef partition, Offset committed_next);

  // --- the supervisor
  [[nodiscard]] bool has_failed_write() const { return has_failed_write_; }
  // Returns false if no write has failed, or a search is already running.
  [[nodiscard]] bool begin_search();
  // Waits until the dead letter, or else the whole range, is committed, or a change event is found. Returns false after a timeout.
  [[nodiscard]] bool wait(std::chrono::milliseconds timeout);
  // Returns the claimed record, even if its offset is not committed yet.
  std::optional<UnblockedRecord> end_search();
  // The sink's offsets have moved.
  void forget();

 private:
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::atomic<bool> has_failed_write_ = false;  // lets a healthy sink skip the mutex
  client::PartitionRef partition_{};
  FailedRange range_{};
  bool is_searching_ = false;
  std::optional<UnblockedRecord> claimed_;
};

}  // namespace sluice::pipeline
