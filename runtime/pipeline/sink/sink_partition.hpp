// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <optional>
#include <string>

#include "runtime/pipeline/sink/dead_letter_sender.hpp"
#include "runtime/pipeline/sink/offset_committer.hpp"
#include "runtime/pipeline/sink/partition_claim.hpp"

namespace sluice::pipeline {

// One partition that a sink worker serves: its lane, and the parts that connect the lane to the store. Worker thread only.
struct SinkPartition {
  SinkPartition(SinkSession& session, PartitionClaim claim, const LaneOptions& options, std::string plugin_version);
  SinkPartition(const SinkPartition&) = delete;
  SinkPartition& operator=(const SinkPartition&) = delete;

  void commit(Instant now) {
    if (commits) committer.commit(now);
  }
  void commit_at_once(Instant now) {
    if (commits) committer.commit_at_once(now);
  }
  [[nodiscard]] bool caught_up() const { return lane.fresh_records() == 0 && reader.at_end(); }
  // True if a shutdown has no write to the store to wait for.
  [[nodiscard]] bool settled() const { return !dead_letters.sending() && (!commits || committer.settled()); }
  [[nodiscard]] bool redrive_done() const;
  [[nodiscard]] std::array<const RetrySchedule*, 3> store_retries() const {
    return {&reader.retry(), &committer.retry(), &dead_letters.retry()};
  }
  void show(PartitionStatus& shown, const Clock& clock) const;

  plugin::Assignment assignment;
  Lane lane;
  PartitionReader reader;
  OffsetCommitter committer;
  DeadLetterSender dead_letters;
  bool commits;                     // see PartitionClaim
  bool assigned = true;             // false between a revoke and the next assign
  bool has_claimed_record = false;  // see BlockingRecord::claim; until its dead letter is stored
  std::size_t shown_at = 0;         // index in ConnectorStatus::partitions
  std::optional<Problem> problem;   // of the record that failed last
};

}  // namespace sluice::pipeline
