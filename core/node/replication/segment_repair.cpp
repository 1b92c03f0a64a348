// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/segment_repair.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/log/errc.hpp"
#include "core/node/disk/scrub_pace.hpp"

namespace sluice::node {

void SegmentRepair::advance() {
  if (driver_.is_silent() || busy_ || backlog_.empty()) return;
  if (attempt_ && attempt_->at.segment < log_.first_op()) finish();  // retention has deleted it
  if (!attempt_) choose_segment();
  if (!attempt_) return;
  if (!attempt_->at_corruption) return scan();
  if (clock_.monotonic() < attempt_->request_at) return;
  // A partial response may be enough.
  if (attempt_->copies.size() > attempt_->copies_tried) return write_copies();
  request_copies();
}

// Picks the segment that has been due longest. An unsealed segment waits until it is sealed, or for the next restart.
void SegmentRepair::choose_segment() {
  std::erase_if(backlog_, [this](const auto& segment) { return segment.first < log_.first_op(); });
  const Scheduled* best = nullptr;
  for (const auto& segment : log_.sealed_segments()) {
    const auto found = backlog_.find(segment.first_op);
    if (found == backlog_.end() || !segment.sealed || segment.last_op > proposals_.applied()) continue;
    const Scheduled& candidate = found->second;
    if (candidate.retry_at > clock_.monotonic() || (best != nullptr && candidate.retry_at >= best->retry_at)) continue;
    best = &candidate;
    attempt_ = Attempt{.at = best->corrupt_at.value_or(log::ScrubPlace{.segment = segment.first_op, .position = 0, .before = {}}),
                       .last_op = segment.last_op,
                       .at_corruption = best->corrupt_at.has_value()};
  }
}

void SegmentRepair::scan() {
  busy_ = true;
  log_.scrub(attempt_->at, kScrubStepBytes, calls_.guarded<log::ScrubStep>([this](const auto& step) { on_scanned(step); }));
}

void SegmentRepair::on_scanned(const Result<log::ScrubStep>& step) {
  busy_ = false;
  if (driver_.is_silent() || !step) return;
  attempt_->at = step->next;
  if (!step->at_end) return;
  if (!step->damage) {
    finish();
    return machine_.on_mended(step->next.segment);
  }
  if (attempt_->repaired_at == attempt_->at.position) return give_up(*step->damage);
  attempt_->at_corruption = true;
  attempt_->request_at = {};
  if (attempt_->at.position == 0) return write_copies();  // the header page is rebuilt locally
  advance();
}

// Rotates through the peers, since a silent one may be down or have the same corruption.
void SegmentRepair::request_copies() {
  Attempt& attempt = *attempt_;
  if (++attempt.unanswered > kUnansweredMax) return postpone();
  do {
    attempt.peer = vsr::ReplicaIndex(static_cast<std::uint8_t>((attempt.peer.value() + 1) % config_.quorums.count()));
  } while (attempt.peer == config_.self);
  // The length of the corrupt range is unknown, so each request doubles the number of copies.
  const std::uint64_t count = std::clamp<std::uint64_t>(attempt.copies.size(), 1, kCopiesAskedMax);
  attempt.requested_to = std::min(attempt.last_op, attempt.next_needed() + (count - 1));
  attempt.request_at = clock_.monotonic() + config_.timing.resend;
  send_(attempt.peer, {.first = attempt.next_needed(), .last = attempt.requested_to});
}

void SegmentRepair::on_copy(const entry::SharedEntry& copy) {
  if (!attempt_ || !attempt_->at_corruption || busy_) return;
  Attempt& attempt = *attempt_;
  const Op op = copy.header().op;
  if (op != attempt.next_needed() || op > attempt.requested_to) return;
  attempt.unanswered = 0;
  const std::uint64_t bytes = attempt.copy_bytes + copy.header().stored_bytes();
  if (bytes > kMendedBytesMax && !attempt.copies.empty()) {
    if (attempt.copies.size() > attempt.copies_tried) return write_copies();
    return give_up({log::Errc::kScrubDamage, fmt::format("the corrupt range exceeds the repair limit of {} MiB", kMendedBytesMax >> 20)});
  }
  attempt.copies.push_back(copy);
  attempt.copy_bytes = bytes;
  if (op == attempt.requested_to) write_copies();
}

void SegmentRepair::write_copies() {
  busy_ = true;
  attempt_->copies_tried = attempt_->copies.size();
  log_.mend(attempt_->at, attempt_->copies, calls_.guarded<bool>([this](const Result<bool>& complete) { on_written(complete); }));
}

void SegmentRepair::on_written(const Result<bool>& complete) {
  busy_ = false;
  if (driver_.is_silent()) return;
  Attempt& attempt = *attempt_;
  if (complete && !*complete) {  // more copies are needed
    attempt.request_at = {};
    return advance();
  }
  attempt.copies.clear();
  attempt.copy_bytes = attempt.copies_tried = 0;
  // Another peer may have the right entries.
  if (!complete && complete.error().is(log::Errc::kUnknownEntry) && ++attempt.mismatches < kMisfitsMax) return;
  if (!complete) return give_up(complete.error());
  attempt.at_corruption = false;
  attempt.mismatches = 0;
  attempt.repaired_at = attempt.at.position;
  backlog_[attempt.at.segment] = {};
  advance();  // verifies the written entries and the rest of the segment
}

void SegmentRepair::finish() {
  backlog_.erase(attempt_->at.segment);
  attempt_.reset();
}

// An entry that no peer has must not block the repair of other segments.
void SegmentRepair::postpone() {
  const Op missing = attempt_->next_needed();
  Scheduled& segment = backlog_[attempt_->at.segment];
  const bool first_time = !segment.corrupt_at;
  segment.corrupt_at = attempt_->at;
  segment.backoff = std::clamp(2 * segment.backoff, kMendPauseMin, kMendPauseMax);
  segment.retry_at = clock_.monotonic() + segment.backoff;
  attempt_.reset();
  if (first_time) warn({log::Errc::kScrubDamage, fmt::format("op {} is corrupt and no other replica has sent a copy; retrying", missing)});
}

// The segment is scheduled again when a read or scrub next hits the corruption.
void SegmentRepair::give_up(const Error& error) {
  finish();
  warn(error);
}

void SegmentRepair::warn(Error error) {
  machine_.on_warning(std::move(error).with("while", "repairing a corrupt segment from other replicas"));
}

}  // namespace sluice::node
