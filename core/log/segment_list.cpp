// SPDX-License-Identifier: Apache-2.0
#include "core/log/segment_list.hpp"

#include <algorithm>

namespace sluice::log {

SegmentList::SegmentList(RecoveredLog& recovered)
    : log_file_(std::move(recovered.active_log)),
      index_file_(std::move(recovered.active_index)),
      index_(std::move(recovered.segments.back().index)) {
  for (const RecoveredSegment& segment : recovered.segments)
    segments_.push_back({segment.page, segment.end, segment.bytes, segment.by_seal});
}

const Segment* SegmentList::find(Op first_op) const {
  const auto found = std::ranges::lower_bound(segments_, first_op, {}, &Segment::first_op);
  return found != segments_.end() && found->first_op() == first_op ? &*found : nullptr;
}

const Segment& SegmentList::holding(const ScanRequest& request) const {
  const auto starts_at_or_before = [&](const Segment& segment) {
    return request.from_op ? segment.first_op() <= *request.from_op : segment.page.base_offset <= request.from_offset;
  };
  return *(std::ranges::partition_point(segments_, starts_at_or_before) - 1);
}

std::uint64_t SegmentList::size_bytes() const {
  std::uint64_t sum = 0;
  for (const Segment& segment : segments_) sum += segment.bytes;
  return sum;
}

void SegmentList::extend(const LogPoint& end, std::span<const IndexEntry> indexed) {
  segments_.back().end = end.head;
  segments_.back().bytes = end.position;
  for (const IndexEntry& entry : indexed) index_.add(entry);
}

void SegmentList::cut(const LogPoint& end) {
  segments_.back().end = end.head;
  segments_.back().bytes = end.position;
  index_.cut(end.position);
}

std::shared_ptr<const SegmentFiles> SegmentList::roll(const SegmentPage& page, storage::FilePtr log, storage::FilePtr index) {
  auto files = std::make_shared<const SegmentFiles>(SegmentFiles{std::exchange(log_file_, std::move(log)), std::exchange(index_, {})});
  index_file_ = std::move(index);
  segments_.push_back({page, active().end, kSegmentPageBytes, false});
  keep_open(previous().first_op(), files);
  return files;
}

void SegmentList::unroll(const SegmentFiles& files) {
  segments_.pop_back();
  log_file_ = files.log;
  index_ = files.index;
  index_file_ = nullptr;
  close_files(active().first_op());
}

void SegmentList::drop_oldest() {
  close_files(oldest().first_op());
  segments_.pop_front();
}

std::shared_ptr<const SegmentFiles> SegmentList::open_files(Op first_op) {
  const auto found = std::ranges::find(open_, first_op, &Open::first_op);
  if (found == open_.end()) return nullptr;
  std::rotate(found, found + 1, open_.end());
  return open_.back().files;
}

void SegmentList::keep_open(Op first_op, std::shared_ptr<const SegmentFiles> files) {
  const Segment* const segment = find(first_op);
  if (segment == nullptr || is_active(*segment)) return;
  close_files(first_op);
  if (open_.size() == kOpenSegmentsMax) open_.erase(open_.begin());
  open_.push_back({first_op, std::move(files)});
}

void SegmentList::close_files(Op first_op) {
  std::erase_if(open_, [first_op](const Open& open) { return open.first_op == first_op; });
}

}  // namespace sluice::log
