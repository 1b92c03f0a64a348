// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/sink_partition.hpp"

#include <algorithm>
#include <utility>

namespace sluice::pipeline {

SinkPartition::SinkPartition(SinkSession& session, PartitionClaim claim, const LaneOptions& options, std::string plugin_version)
    : assignment(std::move(claim.assignment)),
      lane(options, PartitionProgress(claim.position.start_offset, claim.position.committed_next, claim.position.accounting),
           claim.resume_next, std::move(claim.dead_lettered)),
      reader(session, assignment, lane, claim.log_end, claim.redrive_end, std::move(claim.replaced)),
      committer(session, assignment, lane, std::move(claim.marker), [this] { reader.release_committed(); }),
      dead_letters(session, assignment, lane, reader.origins(), std::move(plugin_version)),
      commits(claim.commits) {}

bool SinkPartition::redrive_done() const {
  if (!reader.is_redrive() || reader.reading() || !reader.at_end() || dead_letters.sending() || lane.commit_in_flight()) return false;
  const PartitionProgress& progress = lane.progress();
  return commits ? progress.drained() : progress.count(Fate::kPending) + progress.count(Fate::kAccepted) == 0;
}

void SinkPartition::show(PartitionStatus& shown, const Clock& clock) const {
  const PartitionProgress& progress = lane.progress();
  if (shown.topic.topic.empty()) {
    shown.topic = assignment.topic;
    shown.partition = assignment.partition;
  }
  shown.epoch = assignment.epoch;
  shown.start_offset = progress.start_offset();
  shown.committed_next = progress.committed_next();
  shown.high_watermark = std::max(reader.high_watermark(), progress.committed_next());
  shown.accounting = progress.accounting();
  // Counted from the queues, and from what is settled but not committed.
  shown.pending = lane.queued_records();
  for (const Fate fate : {Fate::kAccepted, Fate::kDelivered, Fate::kFiltered, Fate::kSkipped, Fate::kDeadLettered, Fate::kExpired}) {
    shown.pending += progress.count(fate);
  }
  shown.lag_records = shown.high_watermark - shown.committed_next;
  shown.lag_records -= std::min(shown.lag_records, progress.count(Fate::kGap));
  shown.oldest_at = reader.oldest_at();
  shown.attempts = 0;
  shown.next_retry_at.reset();
  shown.problem.reset();
  if (const auto record = lane.holdup()) {
    shown.attempts = record->attempts;
    shown.next_retry_at = wall_at(clock, record->due_at);
    shown.problem = problem;
  }
}

}  // namespace sluice::pipeline
