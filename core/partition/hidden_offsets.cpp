// SPDX-License-Identifier: Apache-2.0
#include "core/partition/hidden_offsets.hpp"

#include <algorithm>
#include <utility>

namespace sluice::partition {
namespace {

// These tell whether a reader below the floor has missed a record, so new ranges do not evict them.
constexpr std::ptrdiff_t kOldestHiddenRangesKept = 64;

}  // namespace

void HiddenOffsets::append(const AbortedRange& range) {
  if (!ranges_.empty() && ranges_.back().producer_id == range.producer_id && ranges_.back().offsets.to == range.offsets.from) {
    ranges_.back().offsets.to = range.offsets.to;
    return;
  }
  if (ranges_.size() == kHiddenRangesMax) ranges_.erase(ranges_.begin() + kOldestHiddenRangesKept);
  ranges_.push_back(range);
}

void HiddenOffsets::add_open(std::int64_t producer_id, OffsetRange batch) {
  if (~producer_id != kDecided) append({~producer_id, batch});
}

void HiddenOffsets::decide(std::int64_t producer_id, std::optional<Offset> aborted_from) {
  if (~producer_id == kDecided) return;
  const auto first = std::ranges::find(ranges_, ~producer_id, &AbortedRange::producer_id);
  const std::vector<AbortedRange> later(first, ranges_.end());
  ranges_.erase(first, ranges_.end());
  for (const AbortedRange& range : later) {
    if (range.producer_id != ~producer_id) {
      append(range);
    } else if (aborted_from && range.offsets.from >= *aborted_from) {
      add(range.offsets);
    }
  }
}

void HiddenOffsets::trim(Offset floor) {
  const auto live = std::ranges::partition_point(ranges_, [floor](const AbortedRange& range) { return range.offsets.from < floor; });
  if (live - ranges_.begin() > kOldestHiddenRangesKept) ranges_.erase(ranges_.begin(), live - kOldestHiddenRangesKept);
}

void HiddenOffsets::merge_into(std::vector<OffsetRange>& gaps, Offset end) const {
  const std::size_t before = gaps.size();
  for (const auto& [producer_id, offsets] : ranges_) {
    if (offsets.from >= end) break;
    if (producer_id == kDecided) gaps.push_back({offsets.from, std::min(offsets.to, end)});
  }
  if (before != 0 && gaps.size() != before) std::ranges::sort(gaps, {}, &OffsetRange::from);
}

std::optional<HiddenOffsets> HiddenOffsets::from_stored(std::vector<AbortedRange> ranges) {
  const auto overlap = [](const AbortedRange& left, const AbortedRange& right) { return right.offsets.from < left.offsets.to; };
  if (ranges.size() > kHiddenRangesMax || std::ranges::adjacent_find(ranges, overlap) != ranges.end()) return std::nullopt;
  HiddenOffsets out;
  out.ranges_ = std::move(ranges);
  return out;
}

}  // namespace sluice::partition
