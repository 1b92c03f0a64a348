// SPDX-License-Identifier: Apache-2.0
#include "core/node/compaction/compaction_policy.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace sluice::node {
namespace {

bool has_elapsed(std::chrono::microseconds span, TimestampUs since, TimestampUs now) {
  return since <= now - span.count();
}

std::chrono::microseconds idle_pass_interval(const metadata::TopicOptions& options, std::uint64_t prefix_bytes) {
  const auto wanted = std::clamp<std::chrono::milliseconds>(options.tombstone_age, kCompactionIntervalMin, kCompactionIntervalMax);
  return std::max<std::chrono::microseconds>(wanted, std::chrono::seconds(prefix_bytes / kIdleCopyBytesPerSecond));
}

}  // namespace

Released released_by(const partition::CompactedPrefix& prefix, Offset floor) {
  const auto blocks = prefix.blocks_from(floor);
  return {std::max(floor, prefix.end), blocks.empty() ? Op(std::numeric_limits<std::uint64_t>::max()) : blocks.front().op - 1};
}

Retained with_blocks(Retained partition, const partition::CompactedPrefix& prefix) {
  if (prefix.end <= partition.floor) return partition;
  const Released released = released_by(prefix, partition.floor);
  auto segments = std::exchange(partition.whole, {});
  for (const partition::PrefixBlock& block : prefix.blocks) {
    const auto holder = std::ranges::lower_bound(segments, block.op, {}, &log::EntryLog::SegmentInfo::last_op);
    if (holder != segments.end() && holder->first_op > block.op) continue;  // trimmed and deleted
    if (holder != segments.end()) holder->bytes -= std::min<std::uint64_t>(holder->bytes, block.bytes);
    partition.whole.push_back({block.op, block.op, block.end, block.last_timestamp, block.bytes});
  }
  for (const log::EntryLog::SegmentInfo& segment : segments) {
    if (released.covers(segment)) {
      partition.size_bytes -= std::min(partition.size_bytes, segment.bytes);
    } else {
      partition.whole.push_back(segment);
    }
  }
  return partition;
}

CompactionVerdict judge_compaction(const metadata::TopicOptions& options, const CompactionCandidate& candidate,
                                   const partition::CompactedPrefix& prefix, TimestampUs now) {
  const Retained& partition = candidate.partition;
  const Released released = released_by(prefix, partition.floor);
  const Offset unread = std::min(partition.unread, partition.held.value_or(partition.unread));
  CompactionVerdict verdict{.end = std::max(released.offset, options.retention.wait_for_consumers ? unread : partition.next)};
  if (has_elapsed(options.tombstone_age, prefix.aging_since, now)) verdict.tombstones_end = std::min(prefix.aging_end, unread);

  std::uint64_t active_bytes = partition.size_bytes;
  std::uint64_t freed_bytes = 0;
  for (const log::EntryLog::SegmentInfo& segment : partition.whole) {
    active_bytes -= std::min(active_bytes, segment.bytes);
    if (segment.next_offset <= verdict.end && !released.covers(segment)) freed_bytes += segment.bytes;
  }
  if (verdict.end == partition.next) freed_bytes += active_bytes;
  const std::uint64_t prefix_bytes = prefix.bytes_from(partition.floor);
  const std::uint64_t due_bytes = 2 * prefix_bytes + candidate.growth_bytes;

  const bool has_expired_tombstone = prefix.end > partition.floor && prefix.first_tombstone < verdict.tombstones_end;
  const TimestampUs oldest = partition.whole.empty() ? candidate.active_since : partition.whole.front().last_timestamp;
  const bool has_waited = has_elapsed(idle_pass_interval(options, prefix_bytes), prefix.passes == 0 ? oldest : prefix.published_at, now);
  // Behind a slow sink, each copy stays on disk until the sink has passed it.
  const bool pays = verdict.end == partition.next || freed_bytes >= prefix_bytes;
  if (freed_bytes >= due_bytes || (has_waited && pays && (verdict.end > released.offset || has_expired_tombstone))) {
    verdict.action = CompactionVerdict::Action::kCompact;
  } else if (active_bytes >= due_bytes && (partition.whole.empty() || partition.whole.back().next_offset <= verdict.end)) {
    verdict.action = CompactionVerdict::Action::kRoll;
  }
  return verdict;
}

}  // namespace sluice::node
