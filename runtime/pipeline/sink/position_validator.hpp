// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>

#include "runtime/pipeline/sink/partition_claim.hpp"
#include "runtime/pipeline/supervisor/audit.hpp"

namespace sluice::pipeline {

// Checks the position that a sink keeps in its destination against the committed offset and the log.
//
// A sink that is ahead of the log's end reveals a rollback of the log. That evidence vanishes once the log has grown again, and the sink
// would then skip the new records. So the rollback is recorded in the partition, as the source state `<key>/#rollback`.
class PositionValidator {
 public:
  PositionValidator(SinkSession& session, bool own_positions) : session_(session), own_positions_(own_positions) {}

  // Returns why the sink must not run, or completes `claim` with where delivery resumes.
  [[nodiscard]] std::optional<plugin::Outcome> validate(PartitionClaim& claim, Offset sink_next);

 private:
  [[nodiscard]] Result<std::optional<plugin::Outcome>> find_conflict(PartitionClaim& claim, Offset sink_next);
  [[nodiscard]] Result<bool> log_was_rolled_back(const PartitionClaim& claim, Offset sink_next);
  // True if the sink was given no record of [sink_next, committed): those offsets are gaps, filtered, expired, dead letters or before its
  // start.
  [[nodiscard]] Result<bool> never_had_any(const plugin::Assignment& part, Offset sink_next, const client::GroupPosition& position);
  [[nodiscard]] Result<std::set<Offset>> dead_letters_of(const plugin::Assignment& part);

  SinkSession& session_;
  bool own_positions_;
  std::optional<DeadLetterOffsets> dead_letters_;  // read once for all partitions
};

}  // namespace sluice::pipeline
