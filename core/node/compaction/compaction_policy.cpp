// SPDX-License-Identifier: Apache-2.0
#include "core/node/compaction/compaction_policy.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "core/metadata/kafka_configs.hpp"

namespace sluice::node {
namespace {

bool has_elapsed(std::chrono::microseconds span, TimestampUs since, TimestampUs now) {
  return since <= now - span.count();
}

std::chrono::microseconds idle_pass_interval(const metadata::TopicOptions& options, std::uint64_t prefix_bytes) {
  return std::max<std::chrono::microseconds>(compaction_interval(options), std::chrono::seconds(prefix_bytes / kIdleCopyBytesPerSecond));
}

// With a minimum lag, a segment takes records for this long, because it is compacted only when its last record is old enough.
std::chrono::milliseconds lagged_segment_span(std::chrono::milliseconds min_lag) {
  return std::max<std::chrono::milliseconds>(min_lag / kSegmentsPerAge, kCompactionIntervalMin);
}

// The longest time between two passes that keeps the maximum lag.
std::optional<std::chrono::milliseconds> pass_deadline(const metadata::KafkaTimeLimits& limits) {
  if (!limits.max_compaction_lag) return std::nullopt;
  const auto min_lag = limits.min_compaction_lag.value_or(std::chrono::milliseconds(0));
  return std::max(*limits.max_compaction_lag - min_lag, lagged_segment_span(min_lag));
}

// The end of the leading segments whose records have all reached the minimum lag.
Offset end_of_old_records(const Retained& partition, std::optional<std::chrono::milliseconds> min_lag, TimestampUs now) {
  if (!min_lag || has_elapsed(*min_lag, partition.last_timestamp, now)) return partition.next;
  Offset end = partition.floor;
  for (const log::EntryLog::SegmentInfo& segment : partition.whole) {
    if (!has_elapsed(*min_lag, segment.last_timestamp, now)) break;
    end = segment.next_offset;
  }
  return end;
}

}  // namespace

std::chrono::milliseconds compaction_interval(const metadata::TopicOptions& options) {
  const auto wanted = std::min({options.tombstone_age, metadata::kafka_segment_age(options).value_or(kCompactionIntervalMax),
                                pass_deadline(metadata::kafka_time_limits(options)).value_or(kCompactionIntervalMax)});
  return std::clamp<std::chrono::milliseconds>(wanted, kCompactionIntervalMin, kCompactionIntervalMax);
}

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
  const metadata::KafkaTimeLimits limits = metadata::kafka_time_limits(options);
  const Offset old_end = end_of_old_records(partition, limits.min_compaction_lag, now);
  const Offset allowed_end = std::min({old_end, candidate.stable, options.retention.wait_for_consumers ? unread : old_end});
  CompactionVerdict verdict{.end = std::max(released.offset, allowed_end)};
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
  const TimestampUs waits_since = prefix.passes == 0 ? oldest : prefix.published_at;
  const bool has_waited = has_elapsed(idle_pass_interval(options, prefix_bytes), waits_since, now);
  // Behind a slow sink, each copy stays on disk until the sink has passed it.
  const bool pays = verdict.end == partition.next || freed_bytes >= prefix_bytes;
  // The maximum lag overrides the cost of a pass, but does not hurry one that a sink holds back.
  const auto deadline = pass_deadline(limits);
  const bool is_overdue = deadline && verdict.end >= std::min(old_end, candidate.stable) && has_elapsed(*deadline, waits_since, now);
  const bool has_work = verdict.end > released.offset || has_expired_tombstone;
  const bool active_has_records = partition.next > (partition.whole.empty() ? released.offset : partition.whole.back().next_offset);
  const bool must_age = limits.min_compaction_lag && old_end < partition.next && active_has_records &&
                        has_elapsed(lagged_segment_span(*limits.min_compaction_lag), candidate.active_since, now);
  if (freed_bytes >= due_bytes || (has_work && (is_overdue || (has_waited && pays)))) {
    verdict.action = CompactionVerdict::Action::kCompact;
  } else if (must_age || (active_bytes >= due_bytes && (partition.whole.empty() || partition.whole.back().next_offset <= verdict.end))) {
    verdict.action = CompactionVerdict::Action::kRoll;
  }
  return verdict;
}

}  // namespace sluice::node
