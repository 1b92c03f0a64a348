// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <vector>

#include "runtime/pipeline/source/source_batch.hpp"
#include "runtime/pipeline/worker.hpp"

namespace sluice::pipeline {

inline constexpr std::chrono::milliseconds kBacklogCheckInterval{500};

// Makes a source whose origin keeps unread data wait for its sinks. The guard places a retention hold for each sink in every partition
// that the source writes to, and reports when the records behind a hold have reached retention.hard_bytes. The holds alone prevent the
// loss of records, so a late check costs only disk space. Worker thread.
class BacklogGuard {
 public:
  // `context` outlives the guard.
  explicit BacklogGuard(const WorkerContext& context) : context_(context) {}

  // Places the holds. Call it before the first append to the topic.
  [[nodiscard]] Result<void> watch(const client::TopicInfo& topic);
  // Call it after the topic was deleted.
  void forget(const client::TopicInfo& topic);
  // Call it before the records are appended.
  void count(const PolledRecords& records);
  // Returns whether the source must wait. Reads the log only if a check is due.
  [[nodiscard]] bool check(Instant now);
  [[nodiscard]] Instant next_check() const { return next_check_; }
  // Why the source waits: one condition per sink and topic.
  [[nodiscard]] const std::vector<plugin::Condition>& conditions() const { return conditions_; }

 private:
  struct Watched {
    std::uint64_t bytes_between_checks = 0;
    std::uint64_t unchecked_bytes = 0;
    bool needs_check = true;
    std::vector<plugin::Condition> conditions{};
  };

  // Places the missing holds and updates the topic's conditions.
  [[nodiscard]] Result<void> inspect(const client::TopicInfo& topic, const std::vector<KnownSink>& sinks);
  [[nodiscard]] Result<void> place_holds(const client::TopicInfo& topic, const std::vector<KnownSink>& sinks) const;

  const WorkerContext& context_;
  std::map<client::TopicName, Watched> topics_;
  std::map<client::PartitionRef, Watched*> by_partition_;
  std::vector<plugin::Condition> conditions_;
  Instant next_check_{0};
};

}  // namespace sluice::pipeline
