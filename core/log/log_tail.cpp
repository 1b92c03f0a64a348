// SPDX-License-Identifier: Apache-2.0
#include "core/log/log_tail.hpp"

#include <utility>

#include <fmt/format.h>

#include "core/log/format/chain.hpp"

namespace sluice::log {

LogTail::LogTail(const LogOptions& options, const SegmentList& segments, const RecoveredLog& recovered)
    : options_(options),
      segments_(segments),
      head_(segments.active().end),
      segment_first_op_(segments.active().first_op()),
      segment_bytes_(segments.active().bytes),
      epoch_(recovered.frontier.epoch),
      mint_from_(recovered.report.mint_from),
      bytes_since_checkpoint_(recovered.bytes_after_checkpoint) {}

entry::EntryStamp LogTail::next_stamp(const entry::EntryDraft& draft, TimestampUs now, bool must_sync) const {
  const bool segment_is_empty = head_.op < segment_first_op_;
  return {.group = options_.group,
          .incarnation = options_.incarnation,
          .op = head_.op.next(),
          .parent = head_.id,
          .commit = Op{0},
          .view = View{0},
          .base_offset = head_.next_offset,
          .timestamp = std::max(now, head_.last_timestamp + 1),
          .must_sync = must_sync,
          .first_of_segment = segment_is_empty || segment_bytes_ + draft.stored_bytes() > options_.segment_bytes};
}

Result<void> LogTail::check_first(const entry::EntryHeader& header) const {
  if (header.group != options_.group || header.incarnation != options_.incarnation) {
    return fail(Errc::kOutOfSequence,
                fmt::format("the entry belongs to another log (group {}, incarnation {})", header.group, header.incarnation));
  }
  // A replicated log needs no gap: it never exposes the offset of an uncommitted entry.
  if (mint_from_ && !options_.replicated && (header.kind != entry::EntryKind::kGap || header.next_offset < *mint_from_)) {
    return fail(Errc::kOutOfSequence,
                fmt::format("offsets below {} may have been used before a crash; append a gap entry first", *mint_from_));
  }
  if (head_.op < segment_first_op_ && !may_begin_segment(header, segments_.all().size() == 1))
    return fail(Errc::kOutOfSequence, "the first entry of a segment lacks the first-of-segment flag");
  return {};
}

Result<void> LogTail::append(Entries entries) {
  if (entries.empty()) return fail(Errc::kOutOfSequence, "an append needs at least one entry");
  SLUICE_CHECK(check_first(entries.front().header()));
  LogHead head = head_;
  for (const entry::SharedEntry& entry : entries) {
    if (auto follows = check_follows(head, entry.header()); !follows) return fail(Errc::kOutOfSequence, follows.error().message());
    head = head_after(entry.header());
  }
  head_ = head;
  mint_from_.reset();
  for (entry::SharedEntry& entry : entries) {
    place(entry.header());
    bytes_since_checkpoint_ += entry.header().stored_bytes();
    cache_bytes_ += entry.header().stored_bytes();
    cache_.push_back(entry);
    queued_.push_back(std::move(entry));
  }
  return {};
}

void LogTail::place(const entry::EntryHeader& header) {
  if (header.has(entry::flag::kFirstOfSegment) && header.op > segment_first_op_) {
    segment_first_op_ = header.op;
    segment_bytes_ = kSegmentPageBytes;
  }
  segment_bytes_ += header.stored_bytes();
}

entry::SharedEntry LogTail::dequeue() {
  entry::SharedEntry entry = std::move(queued_.front());
  queued_.pop_front();
  return entry;
}

Entries LogTail::read_cached(const ScanRequest& request) const {
  const auto is_before = [&](const entry::SharedEntry& entry) {
    return request.from_op ? entry.header().op < *request.from_op : entry.header().next_offset <= request.from_offset;
  };
  Entries out;
  std::uint64_t bytes = 0;
  for (auto at = std::ranges::partition_point(cache_, is_before); at != cache_.end(); ++at) {
    const entry::EntryHeader& header = at->header();
    if (header.op > request.up_to) break;
    if (!request.from_op && !header.takes_offsets()) continue;
    if (!out.empty() && bytes + request.weight_of(header) > request.bytes_max) break;
    bytes += request.weight_of(header);
    out.push_back(*at);
  }
  return out;
}

void LogTail::evict(Op cold) {
  while (!cache_.empty() && cache_.front().header().op <= segments_.written_op() &&
         (cache_bytes_ > options_.hot_bytes || cache_.front().header().op <= cold)) {
    cache_bytes_ -= cache_.front().header().stored_bytes();
    cache_.pop_front();
  }
}

void LogTail::forget_after(const LogHead& target) {
  for (; !queued_.empty() && queued_.back().header().op > target.op; queued_.pop_back()) discount(queued_.back().header().stored_bytes());
  for (; !cache_.empty() && cache_.back().header().op > target.op; cache_.pop_back()) cache_bytes_ -= cache_.back().header().stored_bytes();
  head_ = target;
  mint_from_.reset();  // the group has decided the log's contents, so no offset is in doubt
  segment_first_op_ = segments_.active().first_op();
  segment_bytes_ = segments_.active().bytes;
  for (const entry::SharedEntry& entry : queued_) place(entry.header());
}

}  // namespace sluice::log
