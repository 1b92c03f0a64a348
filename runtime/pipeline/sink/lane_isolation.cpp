// SPDX-License-Identifier: Apache-2.0
// The lane's part in the search for a blocking record; see BlockingRecord.
#include <algorithm>
#include <utility>

#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/sink/lane.hpp"

namespace sluice::pipeline {

void Lane::isolate(std::optional<FailedRange> range) {
  isolated_ = range;
  if (range) declined_end_ = std::max(declined_end_, range->end);
}

bool Lane::must_go_alone(const LaneBatch& batch, Offset next) const {
  return isolated_ && !batch.items.empty() && next >= isolated_->first && batch.items.front().record->offset < isolated_->end;
}

const client::LogRecord* Lane::first_failed() const {
  if (!waiting_.empty()) return waiting_.front().record;
  if (fresh_.empty()) return nullptr;
  const Fresh& front = fresh_.front();
  const SharedOutputs outputs = front.outputs_at(front.next);
  return outputs && outputs->failure ? &front.result->records[front.next] : nullptr;
}

std::optional<FailedRange> Lane::failed_range() const {
  if (const client::LogRecord* const first = first_failed())
    return FailedRange{first->offset, (waiting_.empty() ? first : waiting_.back().record)->offset.next()};
  if (fresh_.empty() || !fresh_.front().block || fresh_.front().block->offset >= declined_end_) return std::nullopt;
  return FailedRange{fresh_.front().block->offset, declined_end_};
}

void Lane::dead_letter_first_failed(plugin::Outcome outcome) {
  // The operator has attributed the failure to this record.
  if (stops_connector(outcome)) outcome.outcome_class = plugin::OutcomeClass::kPermanent;
  outcome.scope = plugin::Scope::kRecord;
  if (!waiting_.empty()) {
    Waiting& failed = waiting_.front();
    waiting_bytes_ -= held_bytes(*failed.record, failed.outputs);
    doomed_.push_back({failed.record, std::move(failed.owner), std::move(outcome), std::max(failed.retry.attempts(), 1U)});
    waiting_.pop_front();
    return;
  }
  Fresh& front = fresh_.front();
  const client::LogRecord& record = front.result->records[front.next];
  doomed_.push_back({&record, front.result, std::move(outcome)});
  --fresh_records_;
  fresh_bytes_ -= held_bytes(record, front.outputs_at(front.next));
  if (++front.next == front.result->records.size()) fresh_.pop_front();
}

}  // namespace sluice::pipeline
