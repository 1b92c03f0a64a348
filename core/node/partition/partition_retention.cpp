// SPDX-License-Identifier: Apache-2.0
// What a partition gives up: the verdict of retention carried out, as a committed trim and then the removal of segments.
#include <algorithm>
#include <utility>

#include "core/node/compaction/compaction_queue.hpp"
#include "core/node/compaction/compactor.hpp"
#include "core/node/partition/deletion_report.hpp"
#include "core/node/partition/partition_host.hpp"
#include "core/partition/errc.hpp"

namespace sluice::node {
namespace {

constexpr std::size_t kTrimOpBytesMax = 64;  // spares decoding large source states twice
constexpr std::chrono::milliseconds kPurgePoll{100};
constexpr auto kPurgePatience = 3 * log::kFullRetryInterval;

// The size at which the compacted prefix of `stored` alone takes `bytes`.
std::uint64_t limit_for_prefix(std::uint64_t bytes, const Retained& stored, const partition::CompactedPrefix& prefix) {
  std::uint64_t rest = stored.size_bytes - std::min(stored.size_bytes, prefix.bytes_from(stored.floor));
  for (const auto& block : stored.whole) {
    if (block.next_offset <= stored.floor) rest -= std::min(rest, block.bytes);
  }
  return std::min(bytes, stored.size_bytes) + rest;
}

// A reader at the start of a gap has missed nothing, so a gap stays until a record after it goes, unless that would keep older records.
Offset before_trailing_gaps(Offset floor, const std::vector<partition::OffsetRange>& gaps, const log::EntryLog& entries) {
  for (std::size_t left = gaps.size(); left > 0; --left) {
    const partition::OffsetRange& gap = gaps[left - 1];
    if (gap.to != floor) continue;
    if (gap.from == entries.first_offset() ||
        std::ranges::count(entries.sealed_segments(), gap.from, &log::EntryLog::SegmentInfo::next_offset) != 0)
      floor = gap.from;
  }
  return floor;
}

// How often a replica checks whether it has become the primary of a partition that nothing is written to.
std::chrono::microseconds takeover_look(const metadata::RetentionOptions& options) {
  if (!options.age) return kRetentionLookMax;
  return std::clamp<std::chrono::microseconds>(*options.age / kSegmentsPerAge, kRetentionLookMin, kRetentionLookMax);
}

}  // namespace

void PartitionHost::resume_retention() {
  watch_dates();
  drop_segments();
  // What a crash kept from being covered by a checkpoint, in a partition that may have no reason for one by itself.
  const auto whole = group_.log().sealed_segments();
  const bool is_trimmed = !whole.empty() && whole.front().next_offset <= state_.floor_offset();
  if (is_trimmed && whole.front().last_op > group_.log().checkpoint_op()) group_.request_checkpoint();
  if (state_.prefix().published_op > group_.log().checkpoint_op()) group_.request_checkpoint();
  retention_due_ = true;
  apply_retention();
  compactor_->look();
}

void PartitionHost::set_options(const metadata::TopicOptions& options) {
  if (options.segment_bytes != options_.topic.segment_bytes) group_.log().set_segment_bytes(options.segment_bytes);
  options_.topic = options;
  compactor_->cancel();  // the pass was planned with the old options
  set_retention(options.retention);
  compactor_->look();
}

void PartitionHost::set_retention(const metadata::RetentionOptions& retention) {
  options_.topic.retention = retention;
  retention_due_ = true;
  apply_retention();
}

void PartitionHost::on_retention_confirmed(bool confirmed) {
  if (compactor_->on_confirmed(confirmed)) return;
  trimming_ = false;
  if (group_.closing()) return;
  if (!confirmed) return look_again(kRetentionLookMin);
  retention_due_ = true;
  apply_retention(/*confirmed=*/true);
}

Retained PartitionHost::retained(TimestampUs now) const {
  Offset unread = state_.next_offset();
  for (const auto& [group, position] : state_.consumers()) unread = std::min(unread, position.committed_next);
  for (const auto& [name, source] : state_.sources()) {
    const bool is_reservation = !source.state && partition::split_of(name) == partition::kReservationSplit;
    if (is_reservation && !state_.consumers().contains(std::string(partition::key_of(name))))
      unread = std::min(unread, state_.floor_offset());
  }
  std::optional<Offset> held;
  for (const auto& [group, offset] : held_offsets(state_)) held = std::min(held.value_or(offset), offset);
  auto whole = group_.log().sealed_segments();
  for (auto& segment : whole) segment.last_timestamp = dates_.arrival(segment.next_offset, segment.last_timestamp, now);
  return {.whole = std::move(whole),
          .size_bytes = group_.log().size_bytes(),
          .last_timestamp = dates_.arrival(state_.next_offset(), state_.last_timestamp(), now),
          .floor = state_.floor_offset(),
          .next = state_.next_offset(),
          .unread = unread,
          .held = held};
}

void PartitionHost::read_record_times(const RecordAges::Range& wanted) {
  const auto range = std::make_shared<RecordAges::Range>(wanted);
  auto finish = record_ages_.lifetime().guard([this, range](const Result<void>& measured) {
    record_ages_.on_read(measured ? std::optional(*range) : std::nullopt);
    if (group_.closing() || group_.fenced()) return;
    // A trim that overtakes the read is no failure.
    const bool failed = !measured && group_.leads() && !measured.error().is(Errc::kOutOfRange);
    if (failed) on_warning(Error(measured.error()).with("while", "reading timestamps for retention"));
    look_again(measured ? std::chrono::microseconds(0) : failed ? kRetentionLookMax : kRetentionLookMin);
  });
  auto on_read = [this, range, finish](Result<ReadOutcome> outcome) mutable {
    if (!outcome) return finish(Result<void>(fail(std::move(outcome).error())));
    auto measure = [range, records = *std::move(outcome)]() -> Result<void> {
      SLUICE_TRY(*range, RecordAges::measure(*range, records.entries, records.gap_end));
      return {};
    };
    if (!options_.compaction_queue) return finish(measure());
    options_.compaction_queue->io().submit(std::move(measure), std::move(finish));
  };
  read({.from = wanted.from, .isolation = partition::Isolation::kUncommitted}, record_ages_.lifetime().guard(std::move(on_read)));
}

void PartitionHost::apply_retention(bool confirmed) {
  if (!retention_due_ || trimming_ || compactor_->is_running() || group_.closing() || group_.fenced()) return;
  // The primary decides. This replica may be the next one, and nothing may be written by then.
  if (!group_.leads()) {
    if (!retention_timer_) look_again(takeover_look(options_.topic.retention));
    return;
  }
  retention_due_ = false;
  // Records that a repair has lost. Backups cannot tell them from records that they have yet to copy.
  if (options_.confirm_retention && lacks_records()) return trim({.floor = first_offset()});
  if (options_.topic.cleanup == metadata::Cleanup::kCompact) return;
  metadata::RetentionOptions options = options_.topic.retention;
  const std::uint64_t size = group_.log().size_bytes();
  const auto exceeds = [&](const std::optional<std::uint64_t>& limit) { return limit && size > *limit; };
  if (!options.age && !exceeds(options.bytes) && !exceeds(options.hard_bytes)) return;
  watch_dates();
  const TimestampUs now = options_.retention_time ? options_.retention_time() : clock_.wall();
  Retained stored = with_blocks(retained(now), state_.prefix());
  if (options_.topic.cleanup != metadata::Cleanup::kDelete) stored.size_bytes -= std::min(stored.size_bytes, compactor_->abandoned_bytes());
  for (auto& block : stored.whole) {
    if (block.next_offset <= state_.prefix().end) block.last_timestamp = dates_.arrival(block.next_offset, block.last_timestamp, now);
  }
  const bool by_record_time = options_.topic.uses_record_time && options_.topic.timestamp_type == metadata::TimestampType::kCreateTime;
  const auto undated =
      by_record_time && options.age ? record_ages_.redate(stored, *options.age, state_.prefix().published_op, now) : std::nullopt;
  // Superseded records and unpublished copies must not push out live keys. Compaction removes them, unless it is failing.
  if (options.bytes && options_.topic.cleanup != metadata::Cleanup::kDelete && !compactor_->status().error)
    options.bytes = limit_for_prefix(*options.bytes, stored, state_.prefix());
  RetentionVerdict verdict = judge_retention(options, stored, now);
  verdict.floor = before_trailing_gaps(verdict.floor, state_.gaps(), group_.log());
  look_again(verdict.look_again);
  if (undated) read_record_times(*undated);
  if (verdict.floor <= state_.floor_offset()) return;
  if (unblock_log()) return look_again(kRetentionLookMin);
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
    look_again(takeover_look(options_.topic.retention));
    // Else the next primary sees to it.
    if (group_.leads()) on_warning(Error(outcome.error()).with("while", "trimming"));
  };
  trimming_ = true;
  if (!draft) return done(fail(std::move(draft).error()));
  own_trims_[verdict.floor] = verdict.cause;
  if (verdict.roll) {
    group_.propose_with_roll(*std::move(draft), options_.topic.enforce_fsync, std::move(done));
  } else {
    append_draft(*std::move(draft), options_.topic.enforce_fsync, std::move(done));
  }
}

std::uint64_t PartitionHost::free_delivered(Offset limit) {
  if (trimming_ || compactor_->is_running() || group_.closing() || group_.fenced() || !group_.leads()) return 0;
  // Without a consumer, nothing has been delivered.
  if (options_.topic.cleanup != metadata::Cleanup::kDelete || state_.consumers().empty()) return 0;
  if (state_.prefix().end > state_.floor_offset()) return 0;  // of a topic that was compacted earlier
  const Retained stored = retained(clock_.wall());
  const RetentionVerdict verdict = judge_delivered(stored, limit);
  if (verdict.floor <= stored.floor || unblock_log()) return 0;
  std::uint64_t freed = 0;
  for (const log::EntryLog::SegmentInfo& segment : stored.whole) freed += segment.next_offset <= verdict.floor ? segment.bytes : 0;
  trim(verdict);
  return verdict.roll && verdict.floor == stored.next ? stored.size_bytes : freed;
}

void PartitionHost::purge(Completion<PartitionView> done, Clock::Monotonic asked_at) {
  if (auto leads = check_leads(); !leads) return done(fail(std::move(leads).error()));
  if (clock_.monotonic() - asked_at < kPurgePatience && unblock_log()) {
    auto again =
        group_.tracked<void>([this, asked_at, done = std::move(done)](const Result<void>&) mutable { purge(std::move(done), asked_at); });
    shard_.after(kPurgePoll, [again = std::move(again)]() mutable { again({}); });
    return;
  }
  if (auto full = group_.storage_full()) return done(fail(std::move(*full)));
  compactor_->cancel();  // or it would copy purged records into the next segment
  // Records that are on their way were sent before it: they go too.
  auto draft = entry::EntryDraft::operation(entry::EntryKind::kPartitionOp, encode(partition::Trim{group_.next_offset()}));
  if (!draft) return done(fail(std::move(draft).error()));
  own_trims_.try_emplace(group_.next_offset(), TrimCause::kPurge);
  ++purges_;
  // Durable whatever the topic promises: what was purged does not come back.
  group_.propose_with_roll(*std::move(draft), true, [this, done = std::move(done)](Result<Proposed> outcome) mutable {
    --purges_;
    if (!outcome) return done(fail(std::move(outcome).error()));
    done(view());
    group_.request_checkpoint();
  });
}

bool PartitionHost::unblock_log() {
  if (!options_.use_reserve || options_.room->level() != RoomLevel::kFull || !group_.log().storage_full()) return false;
  options_.use_reserve();
  return true;
}

// Runs on every replica, so that a change of primary cannot hide a deletion.
void PartitionHost::report_if_trim(const entry::EntryView& entry) {
  if (entry.header().kind != entry::EntryKind::kPartitionOp || entry.body().size() > kTrimOpBytesMax) return;
  const auto op = partition::decode_op(entry.body());
  const auto* trim = op ? std::get_if<partition::Trim>(&*op) : nullptr;
  if (trim == nullptr) return;
  const auto own = own_trims_.find(trim->floor);
  auto report = report_deletion(options_.name, state_, trim->floor, own == own_trims_.end() ? TrimCause::kUnknown : own->second);
  own_trims_.erase(own_trims_.begin(), own_trims_.upper_bound(trim->floor));
  if (!report) return;
  undelivered_deleted_ += report->undelivered;
  if (options_.on_notice) options_.on_notice(std::move(report->warning));
}

void PartitionHost::on_released(Op last) {
  for (const log::EntryLog::SegmentInfo& segment : group_.log().sealed_segments()) {
    if (segment.last_op <= last) released_floor_ = std::max(released_floor_, segment.next_offset);
  }
  released_op_ = std::max(released_op_, last);
  unblock_log();
  drop_segments();
}

void PartitionHost::look_again(std::optional<std::chrono::nanoseconds> in) {
  if (retention_timer_) shard_.cancel(*std::exchange(retention_timer_, std::nullopt));
  if (!in) return;
  retention_timer_ = shard_.after(*in, [this] {
    retention_timer_.reset();
    retention_due_ = true;
    if (trimming_) return look_again(kRetentionLookMin);
    apply_retention();
  });
}

void PartitionHost::drop_segments() {
  // A restart or a backup must find the list of blocks wherever it does not find the original records.
  const bool is_covered = state_.prefix().published_op <= group_.log().checkpoint_op();
  const Released released = released_by(state_.prefix(), state_.floor_offset());
  // A source that routes all its records elsewhere writes only states here, and no trim ever raises the floor.
  const bool has_only_ops = state_.next_offset() == Offset(0) && !group_.log().sealed_segments().empty();
  if (is_covered && (released.offset > Offset(0) || has_only_ops)) group_.drop_before(released.offset, released.op);
  if (released_floor_ > Offset(0) && released_op_ >= group_.log().first_op()) group_.drop_before(released_floor_, released_op_);
}

}  // namespace sluice::node
