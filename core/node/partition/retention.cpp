// SPDX-License-Identifier: Apache-2.0
#include "core/node/partition/retention.hpp"

#include <algorithm>

#include "core/base/mutation.hpp"
#include "core/metadata/kafka_configs.hpp"

namespace sluice::node {
namespace {

std::int64_t microseconds_of(std::chrono::milliseconds age) {
  return std::chrono::duration_cast<std::chrono::microseconds>(age).count();
}

// How long until something that ends at `newest` has reached the age; 0 if it has. Timestamps of a log may be anything.
std::chrono::microseconds until_expired(std::chrono::milliseconds age, TimestampUs newest, TimestampUs now) {
  const TimestampUs cutoff = now - microseconds_of(age);
  return std::chrono::microseconds(std::clamp(newest, cutoff, now) - cutoff);
}

}  // namespace

RetentionVerdict judge_retention(const metadata::RetentionOptions& options, const Retained& partition, TimestampUs now) {
  RetentionVerdict verdict{.floor = partition.floor};
  std::uint64_t remaining = partition.size_bytes;
  const auto exceeds = [&](const std::optional<std::uint64_t>& limit) { return limit && remaining > *limit; };
  const auto expired = [&](TimestampUs newest) {
    return options.age && (until_expired(*options.age, newest, now).count() == 0 || SLUICE_MUTATED(kExpiredEarly));
  };
  const auto is_held = [&](Offset end) { return options.wait_for_consumers && partition.held && end > *partition.held; };
  const auto is_read = [&](Offset end) {
    return !options.wait_for_consumers || (end <= partition.unread && !is_held(end)) || SLUICE_MUTATED(kRetentionOvertakes);
  };

  TimestampUs oldest_end = partition.last_timestamp;  // of the first segment that stays
  bool active_too = true;
  for (const log::EntryLog::SegmentInfo& segment : partition.whole) {
    const bool is_trimmed = segment.next_offset <= partition.floor;
    const bool goes = (exceeds(options.bytes) || expired(segment.last_timestamp)) && is_read(segment.next_offset);
    if (!is_trimmed && !goes && (!exceeds(options.hard_bytes) || is_held(segment.next_offset) || SLUICE_MUTATED(kHardBytesWait))) {
      oldest_end = segment.last_timestamp;
      active_too = false;
      break;
    }
    const TrimCause cause = !goes ? TrimCause::kHardBytes : exceeds(options.bytes) ? TrimCause::kBytes : TrimCause::kAge;
    if (!is_trimmed) verdict.cause = std::max(verdict.cause, cause);
    verdict.floor = std::max(verdict.floor, segment.next_offset);
    remaining -= std::min(remaining, segment.bytes);
  }
  if (active_too && partition.next > verdict.floor && expired(partition.last_timestamp) && is_read(partition.next)) {
    verdict.floor = partition.next;
    verdict.cause = std::max(verdict.cause, TrimCause::kAge);
    verdict.roll = !SLUICE_MUTATED(kQuietNeverRolled);
  }
  if (options.age && partition.next > verdict.floor) {
    verdict.look_again = until_expired(*options.age, oldest_end, now);
    // What is expired and stays waits for a consumer, who will be heard.
    if (verdict.look_again->count() == 0) verdict.look_again = kRetentionLookMax;
    verdict.look_again = std::clamp(*verdict.look_again, kRetentionLookMin, kRetentionLookMax);
  }
  return verdict;
}

RetentionVerdict judge_delivered(const Retained& partition, Offset limit) {
  constexpr std::uint64_t kRollBytesMin = 256U << 10;
  const Offset delivered = std::min({limit, partition.unread, partition.held.value_or(limit)});
  RetentionVerdict verdict{.floor = partition.floor};
  std::uint64_t active_bytes = partition.size_bytes;
  for (const log::EntryLog::SegmentInfo& segment : partition.whole) {
    if (segment.next_offset > delivered) return verdict;
    verdict.floor = std::max(verdict.floor, segment.next_offset);
    active_bytes -= std::min(active_bytes, segment.bytes);
  }
  if (delivered <= verdict.floor || active_bytes < kRollBytesMin) return verdict;
  return {.floor = delivered, .roll = true};
}

std::map<std::string, Offset> held_offsets(const partition::PartitionState& state) {
  std::map<std::string, Offset> held;
  for (const auto& [name, source] : state.sources()) {
    if (source.state || partition::split_of(name) != partition::kHoldSplit) continue;
    const std::string group(partition::key_of(name));
    const auto consumer = state.consumers().find(group);
    held[group] = std::max(state.floor_offset(), consumer == state.consumers().end() ? Offset(0) : consumer->second.committed_next);
  }
  return held;
}

std::uint64_t bytes_from(const Retained& partition, Offset from) {
  std::uint64_t remaining = partition.size_bytes;
  Offset begin = partition.floor;
  const auto with_part_of = [&](std::uint64_t bytes, Offset end) {
    const double share = static_cast<double>(end - std::max(from, begin)) / static_cast<double>(end - begin);
    return remaining - bytes + static_cast<std::uint64_t>(share * static_cast<double>(bytes));
  };
  for (const log::EntryLog::SegmentInfo& segment : partition.whole) {
    const std::uint64_t bytes = std::min(remaining, segment.bytes);
    if (segment.next_offset > std::max(from, begin)) return with_part_of(bytes, segment.next_offset);
    remaining -= bytes;
    begin = std::max(begin, segment.next_offset);
  }
  return partition.next > std::max(from, begin) ? with_part_of(remaining, partition.next) : 0;
}

bool roll_is_due(const metadata::RetentionOptions& options, TimestampUs since, TimestampUs now) {
  return options.age && since <= now - microseconds_of(*options.age) / kSegmentsPerAge && !SLUICE_MUTATED(kOldSegmentGoesOn);
}

bool begins_segment(const metadata::TopicOptions& options, entry::EntryKind kind, TimestampUs since, TimestampUs now) {
  if (roll_is_due(options.retention, since, now)) return true;
  const bool deletes = options.cleanup != metadata::Cleanup::kCompact && (options.retention.age || options.retention.bytes);
  const auto age = deletes && kind == entry::EntryKind::kMessages ? metadata::kafka_segment_age(options) : std::nullopt;
  return age && since <= now - microseconds_of(*age);
}

}  // namespace sluice::node
