// SPDX-License-Identifier: Apache-2.0
// A sink that completes its records later: batches leave, completions come in any order, and a partition whose order broke begins again.
#include <algorithm>
#include <utility>

#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/sink/sink_worker.hpp"

namespace sluice::pipeline {

namespace {

// All that the sink may read until the last record of the batch is done.
struct Submission {
  explicit Submission(U128 cluster_id) : abi(cluster_id) {}

  LaneBatch batch;
  std::map<Offset, DeadLetterReason> origins;
  SinkBatch abi;
};

}  // namespace

void SinkWorker::submit(SinkSlot& slot) {
  const auto submission = std::make_shared<Submission>(context_.cluster_id);
  submission->batch = std::exchange(batch_, {});
  for (const LaneBatch::Item& item : submission->batch.items) {
    const auto origin = slot.origins.find(item.record->offset);
    if (origin != slot.origins.end()) submission->origins.insert(*origin);
  }
  const LaneBatch& batch = submission->batch;
  const sluice_batch& abi = submission->abi.fill(slot.assignment, batch, submission->origins);
  const std::uint32_t attempt = std::max(batch.attempt, retry_.attempts() + 1);
  const auto token = call([&] { return instance_->submit(slot.assignment.ref, abi, submission, call_options(attempt)); });
  const Instant after = now();
  if (token) {
    rate_.take(batch.items.size());
    slot.lane.submitted(*token, {submission, &batch});
    return note_flights(after);
  }
  plugin::WriteReport nothing;
  nothing.accepted_next = batch.items.front().record->offset;
  nothing.failure = token.error();
  heed(slot, slot.lane.wrote(batch, nothing, window_of(slot), after, random_), after);
}

void SinkWorker::take_completions(Instant now) {
  if (!instance_->completes_later()) return;
  const plugin::Completions arrived = instance_->completions();
  for (const plugin::Completion& completion : arrived.list) {
    SinkSlot* const slot = slot_of(completion.partition);
    if (slot == nullptr) continue;  // the sink did not give it back when it should have
    heed(*slot, slot->lane.completed(completion, window_of(*slot), now, random_), now);
  }
  if (!arrived.list.empty()) note_flights(now);
  if (arrived.violation) fail_session(*arrived.violation, /*restartable=*/false);
}

void SinkWorker::note_flights(Instant now) {
  const bool flying = std::ranges::any_of(slots_, [](const auto& slot) { return slot->lane.flying(); });
  unflushed_since_ = flying ? std::optional(now) : std::nullopt;
  if (!flying) {
    flying_since_.reset();
  } else if (!flying_since_) {
    flying_since_ = now;
  }
}

void SinkWorker::renew(SinkSlot& slot) {
  if (slot.assigned) {
    const auto revoked = call([&] { return instance_->revoke(std::span(&slot.assignment.ref, 1), call_options()); });
    slot.assigned = false;  // also if it failed
    if (!revoked) {
      // It may still hold records: only close makes sure that it does not.
      if (!stopping()) fail_session(revoked.error(), /*restartable=*/!stops_connector(revoked.error()));
      return;
    }
    take_completions(now());
    slot.lane.given_back();
    note_flights(now());
  }
  plugin::Assignment part = slot.assignment;
  part.committed_next = slot.lane.progress().committed_next();
  const auto assigned = call([&] { return instance_->assign(std::span(&part, 1), call_options(retry_.attempts() + 1)); });
  slot.assigned = assigned.has_value();
  if (assigned) return;
  if (stops_connector(assigned.error())) return fail_session(assigned.error(), /*restartable=*/false);
  connector_failed(retry_, assigned.error(), now());
}

}  // namespace sluice::pipeline
