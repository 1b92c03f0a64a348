// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <string>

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

struct FailedWrite {
  FailedRange range;
  Problem problem;
  bool stops = false;  // the sink will not retry it
};

struct UnblockedRecord {
  client::TopicName topic;
  PartitionIndex partition;
  Offset offset;
  Problem problem;
};

// Finds the record that blocks a sink, on an operator's request. A failed write seldom says which record caused it. The sink's next session
// therefore writes that range one record at a time, and makes a dead letter of the first record that fails in the same way.
// Shared by the instances and sessions of one sink. Thread-safe.
class BlockingRecord {
 public:
  struct Search {
    client::PartitionRef partition;
    FailedWrite write;
    std::optional<UnblockedRecord> record{};
    bool is_stored = false;    // the record's dead letter
    bool is_complete = false;  // the dead letter, or else the whole range, is committed
    std::string obstacle{};    // why the search has ended early
  };

  // --- the workers
  void write_failed(client::PartitionRef partition, FailedWrite write);
  // The range that a running search covers in this partition.
  [[nodiscard]] std::optional<FailedRange> searched_range(client::PartitionRef partition) const;
  // Reports a record of that range that has failed alone. Returns whether it is to become a dead letter.
  [[nodiscard]] bool claim(UnblockedRecord record, bool is_change_event);
  void dead_letter_stored();
  // A session that serves the search has stopped without a claim.
  void give_up(std::string obstacle);
  void committed(client::PartitionRef partition, Offset committed_next);

  // --- the supervisor
  [[nodiscard]] bool has_failed_write() const { return has_failed_write_; }
  // Chooses a write that stopped a worker, or else the latest failed one. Returns false if there is none, or a search is already running.
  [[nodiscard]] bool begin_search();
  // Waits until the search is complete or has an obstacle. Returns false after a timeout.
  [[nodiscard]] bool wait(std::chrono::milliseconds timeout);
  [[nodiscard]] Search end_search();
  // The sink restarts, so it will show again which writes fail.
  void forget();

 private:
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::map<client::PartitionRef, FailedWrite> failed_;
  std::atomic<bool> has_failed_write_ = false;  // lets a healthy sink skip the mutex
  std::optional<Search> search_;
};

}  // namespace sluice::pipeline
