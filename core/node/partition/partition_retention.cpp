// SPDX-License-Identifier: Apache-2.0
// What a partition gives up: the verdict of retention carried out, as a committed trim and then the removal of segments.
#include <algorithm>
#include <utility>

#include "core/node/partition/partition_host.hpp"
#include "core/partition/errc.hpp"

namespace sluice::node {

void PartitionHost::resume_retention() {
  drop_segments();
  // What a crash kept from being covered by a checkpoint, in a partition that may have no reason for one by itself.
  const auto whole = group_.log().sealed_segments();
  const bool is_trimmed = !whole.empty() && whole.front().next_offset <= state_.floor_offset();
  if (is_trimmed && whole.front().last_op > group_.log().checkpoint_op()) group_.request_checkpoint();
  retention_due_ = true;
  apply_retention();
}

void PartitionHost::set_options(const metadata::TopicOptions& options) {
  options_.topic = options;
  set_retention(options.retention);
}

void PartitionHost::set_retention(const metadata::RetentionOptions& retention) {
  options_.topic.retention = retention;
  retention_due_ = true;
  apply_retention();
}

void PartitionHost::on_retention_confirmed(bool confirmed) {
  trimming_ = false;
  if (group_.closing()) return;
  if (!confirmed) return look_again(kRetentionLookMin);
  retention_due_ = true;
  apply_retention(/*confirmed=*/true);
}

Retained PartitionHost::retained() const {
  Offset unread = state_.next_offset();
  for (const auto& [group, position] : state_.consumers()) unread = std::min(unread, position.committed_next);
  std::optional<Offset> held;
  for (const auto& [group, offset] : held_offsets(state_)) held = std::min(held.value_or(offset), offset);
  return {.whole = group_.log().sealed_segments(),
          .size_bytes = group_.log().size_bytes(),
          .last_timestamp = state_.last_timestamp(),
          .floor = state_.floor_offset(),
          .next = state_.next_offset(),
          .unread = unread,
          .held = held};
}

void PartitionHost::apply_retention(bool confirmed) {
  if (!retention_due_ || trimming_ || group_.closing() || group_.fenced()) return;
  // The primary decides. This replica may be the next one, and nothing may be written by then.
  if (!group_.leads()) {
    if (!retention_timer_) look_again(kRetentionLookMax);
    return;
  }
  retention_due_ = false;
  const metadata::RetentionOptions& options = options_.topic.retention;
  const std::uint64_t size = group_.log().size_bytes();
  const auto exceeds = [&](const std::optional<std::uint64_t>& limit) { return limit && size > *limit; };
  if (!options.age && !exceeds(options.bytes) && !exceeds(options.hard_bytes)) return;
  const RetentionVerdict verdict = judge_retention(options, retained(), clock_.wall());
  look_again(verdict.look_again);
  if (verdict.floor <= state_.floor_offset()) return;
  if (confirmed || !options_.confirm_retention) return trim(verdict);
  trimming_ = true;
  options_.confirm_retention();
}

void PartitionHost::trim(const RetentionVerdict& verdict) {
  auto draft = entry::EntryDraft::operation(entry::EntryKind::kPartitionOp, encode(partition::Trim{verdict.floor}));
  auto done = [this](Result<Proposed> outcome) {
    trimming_ = false;
    // Segments may go once a checkpoint covers them.
    if (outcome) return group_.request_checkpoint();
    // A purge was faster: nothing of this is left.
    if (group_.closing() || group_.fenced() || outcome.error().is(partition::Errc::kTrimBackwards)) return;
    // With the next commit, or without one.
    retention_due_ = true;
    look_again(kRetentionLookMax);
    // Else the next primary sees to it.
    if (group_.leads()) on_warning(Error(outcome.error()).with("while", "trimming"));
  };
  trimming_ = true;
  if (!draft) return done(fail(std::move(draft).error()));
  if (verdict.roll) {
    group_.propose_with_roll(*std::move(draft), options_.topic.enforce_fsync, std::move(done));
  } else {
    append_draft(*std::move(draft), options_.topic.enforce_fsync, std::move(done));
  }
}

void PartitionHost::look_again(std::optional<std::chrono::nanoseconds> in) {
  if (retention_timer_) shard_.cancel(*std::exchange(retention_timer_, std::nullopt));
  if (!in) return;
  retention_timer_ = shard_.after(*in, [this] {
    retention_timer_.reset();
    retention_due_ = true;
    apply_retention();
  });
}

void PartitionHost::drop_segments() {
  if (state_.floor_offset() > Offset(0)) group_.drop_before(state_.floor_offset());
}

}  // namespace sluice::node
