// SPDX-License-Identifier: Apache-2.0
// The read side of a partition: ranges, long polls, cursors of sequential readers.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/mutation.hpp"
#include "core/log/errc.hpp"
#include "core/node/errc.hpp"
#include "core/node/partition/partition_host.hpp"
#include "core/partition/gaps.hpp"

namespace sluice::node {
namespace {

Error out_of_range_error(const std::string& name, Offset from, Offset first, Offset next) {
  std::string message = from < first ? fmt::format("{}: offset {} is trimmed, the earliest is {}", name, from, first)
                                     : fmt::format("{}: offset {} is beyond the end, which is {}", name, from, next);
  return Error(Errc::kOutOfRange, std::move(message))
      .with("earliest", std::to_string(first.value()))
      .with("next", std::to_string(next.value()));
}

}  // namespace

void PartitionHost::read(const ReadRequest& request, Completion<ReadOutcome> done) {
  if (auto open = check_open(); !open) return done(fail(std::move(open).error()));
  const PartitionView now = view();
  const Offset next = state_.next_offset();
  if (request.from < now.first_offset && !SLUICE_MUTATED(kReadBelowFloor)) {
    const std::uint64_t missed = partition::count_outside_gaps(state_.offsets_without_records(), request.from, now.first_offset);
    if (missed == 0 && request.isolation == partition::Isolation::kCommitted) {
      entry::EntryStamp stamp{};
      stamp.op = state_.last_op();
      stamp.base_offset = request.from;
      return done(ReadOutcome{{entry::EntryDraft::gap(now.first_offset).stamp(stamp)}, std::max(readable_end(request), now.first_offset)});
    }
    return done(fail(out_of_range_error(options_.name, request.from, now.first_offset, next).with("records", std::to_string(missed))));
  }
  // Only a confirmed primary knows the end. A backup or a deposed primary may lack committed records.
  if (request.from > std::max(next, start_gap_end_) && (group_.leads() || SLUICE_MUTATED(kBackupsKnowTheEnd))) {
    return group_.confirm_view([this, request, done = std::move(done)](Result<void> confirmed) mutable {
      if (!confirmed && (request.wait_max.count() <= 0 || !check_open())) return done(fail(std::move(confirmed).error()));
      if (request.from <= state_.next_offset()) return read(request, std::move(done));
      if (!confirmed) return wait_for_records(request, std::move(done));
      done(fail(out_of_range_error(options_.name, request.from, view().first_offset, state_.next_offset())));
    });
  }
  if (request.from < std::max(state_.prefix().end, group_.log().first_offset()) && lacks_records() && !group_.leads()) {
    return done(
        fail(Errc::kReplicaBehind, fmt::format("{}: this replica is still copying the records at offset {}", options_.name, request.from)));
  }
  if (request.from < readable_end(request)) return read_now(request, std::move(done));
  if (request.wait_max.count() <= 0) return done(ReadOutcome{{}, readable_end(request)});
  wait_for_records(request, std::move(done));
}

void PartitionHost::read_now(const ReadRequest& request, Completion<ReadOutcome> done) {
  if (request.from < state_.prefix().end) return read_prefix(request, std::move(done));
  log::ReadRequest from_log{.from = request.from,
                            .up_to = group_.commit(),
                            .bytes_max = request.bytes_max,
                            .cursor = std::nullopt,
                            .forwards_kafka_batches = request.forwards_kafka_batches};
  const auto cursor = std::ranges::find(cursors_, request.from, &log::ReadCursor::offset);
  if (cursor != cursors_.end()) from_log.cursor = *cursor;
  const Offset high_watermark = readable_end(request);
  const Offset prefix_end = state_.prefix().end;
  auto answer = [this, request, high_watermark, prefix_end, done = std::move(done)](Result<log::ReadResult> outcome) mutable {
    if (!outcome) {
      group_.mend(outcome.error());
      // Retention may have passed the reader between the check and the read.
      if (!outcome.error().is(log::Errc::kOutOfRange)) return done(fail(std::move(outcome).error().with("partition", options_.name)));
      if (request.from < state_.prefix().end) return read(request.without_wait(), std::move(done));
      return done(fail(out_of_range_error(options_.name, request.from, view().first_offset, state_.next_offset())));
    }
    remember_cursor(outcome->cursor);
    apply_isolation(request, {.entries = std::move(outcome->entries), .high_watermark = high_watermark, .prefix_end = prefix_end},
                    std::move(done));
  };
  group_.log().read(from_log, group_.tracked<log::ReadResult>(std::move(answer)));
}

void PartitionHost::remember_cursor(const log::ReadCursor& cursor) {
  const auto same = std::ranges::find(cursors_, cursor.offset, &log::ReadCursor::offset);
  if (same != cursors_.end()) {
    *same = cursor;
  } else if (cursors_.size() < kReadCursorsMax) {
    cursors_.push_back(cursor);
  } else {
    cursors_[next_cursor_] = cursor;
    next_cursor_ = (next_cursor_ + 1) % kReadCursorsMax;
  }
}

void PartitionHost::wait_for_records(const ReadRequest& request, Completion<ReadOutcome> done) {
  if (waiters_.size() >= kReadWaitersMax) {
    return done(fail(Errc::kBusy, fmt::format("{}: {} readers are already waiting, no more are allowed", options_.name, kReadWaitersMax)));
  }
  const WaiterKey key(request.from, next_waiter_++);
  const Shard::TimerId timer = shard_.after(request.wait_max, [this, key] {
    auto expired = waiters_.extract(key);
    if (!expired.empty()) expired.mapped().done(ReadOutcome{{}, state_.stable_offset()});
  });
  waiters_.emplace(key, Waiter{request, std::move(done), timer});
}

void PartitionHost::wake_waiters() {
  watchers_.wake();
  // An answer may read and wait again, but for nothing that is there now.
  const Offset next = state_.stable_offset();
  while (!waiters_.empty() && waiters_.begin()->second.request.from < next) {
    auto woken = waiters_.extract(waiters_.begin());
    shard_.cancel(woken.mapped().timer);
    Waiter& waiter = woken.mapped();
    // A trim can pass a reader that waits for an open transaction.
    waiter.request.from < state_.floor_offset() ? read(waiter.request, std::move(waiter.done))
                                                : read_now(waiter.request, std::move(waiter.done));
  }
}

void PartitionHost::fail_waiters(const Error& error) {
  watchers_.wake();
  auto waiters = std::exchange(waiters_, {});
  for (auto& [key, waiter] : waiters) {
    shard_.cancel(waiter.timer);
    waiter.done(fail(error));
  }
}

void PartitionHost::offset_for_time(TimestampUs at, Completion<Offset> done) {
  if (auto open = check_open(); !open) return done(fail(std::move(open).error()));
  if (lacks_records() && !group_.leads())
    return done(fail(Errc::kReplicaBehind, fmt::format("{}: this replica is still copying its oldest records", options_.name)));
  const auto blocks = state_.prefix().blocks_from(first_offset());
  const auto block = std::ranges::lower_bound(blocks, at, {}, &partition::PrefixBlock::last_timestamp);
  if (block != blocks.end()) return find_time_in_prefix(at, *block, std::move(done));
  auto answer = [this, at, published = state_.prefix().published_op, done = std::move(done)](Result<Offset> outcome) mutable {
    if (published != state_.prefix().published_op) return offset_for_time(at, std::move(done));
    if (!outcome) return done(fail(std::move(outcome).error().with("partition", options_.name)));
    done(std::max({std::min(*outcome, state_.stable_offset()), first_offset(), state_.prefix().end}));
  };
  group_.log().offset_for_time(at, group_.commit(), group_.tracked<Offset>(std::move(answer)));
}

}  // namespace sluice::node
