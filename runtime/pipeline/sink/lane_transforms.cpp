// SPDX-License-Identifier: Apache-2.0
// Records that never reach the sink because a transform filtered or failed them.
#include <utility>

#include "runtime/pipeline/sink/lane.hpp"

namespace sluice::pipeline {

Fate Lane::resumed_status(Offset offset, const SharedOutputs& outputs) const {
  if (buried_.contains(offset)) return Fate::kDeadLettered;
  if (!outputs || !outputs->parts.empty()) return Fate::kDelivered;
  return outputs->filtered() ? Fate::kFiltered : Fate::kSkipped;
}

void Lane::settle_filtered(Offset offset) {
  progress_.settle(offset, offset.next(), Fate::kFiltered);
  ++newly_filtered_;
}

std::optional<LaneVerdict> Lane::settle_unsendable(OutcomeWindow& window) {
  if (!doomed_.empty() || (options_.ordering == config::Ordering::kPartition && !waiting_.empty())) return std::nullopt;
  std::optional<LaneVerdict> verdict;
  while (!fresh_.empty() && !(verdict && verdict->stop)) {
    Fresh& front = fresh_.front();
    const SharedOutputs outputs = front.outputs_at(front.next);
    if (!outputs || !outputs->parts.empty()) break;
    if (!verdict) verdict.emplace();
    const client::LogRecord& record = front.result->records[front.next];
    if (outputs->filtered()) {
      settle_filtered(record.offset);
    } else if (options_.failure.record == config::Disposition::kStop) {
      verdict->stop = *outputs->failure;
      break;
    } else {
      // Filtered records are successes for the dead-letter ratio.
      window.delivered(std::exchange(newly_filtered_, 0));
      verdict->record_failure = *outputs->failure;
      dispose({.record = &record, .owner = front.result, .retry = {}}, *outputs->failure, options_.failure.record, window, *verdict);
    }
    --fresh_records_;
    fresh_bytes_ -= held_bytes(record, outputs);
    if (++front.next == front.result->records.size()) fresh_.pop_front();
  }
  return verdict;
}

}  // namespace sluice::pipeline
