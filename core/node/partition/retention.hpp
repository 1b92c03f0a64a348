// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/ids.hpp"
#include "core/log/entry_log.hpp"
#include "core/metadata/topic.hpp"
#include "core/partition/partition_state.hpp"

namespace sluice::node {

// With retention by age a segment takes entries for this part of the age, so a record goes at the latest when it is a part older than that.
inline constexpr std::int64_t kSegmentsPerAge = 4;
inline constexpr std::chrono::microseconds kRetentionLookMin = std::chrono::seconds(1);
inline constexpr std::chrono::microseconds kRetentionLookMax = std::chrono::minutes(10);  // somebody may set the clock meanwhile

// A partition as retention sees it.
struct Retained {
  std::vector<log::EntryLog::SegmentInfo> whole{};  // segments without the active one, oldest first
  std::uint64_t size_bytes = 0;                     // of all of them and the active one
  TimestampUs last_timestamp{};                     // of the newest entry
  Offset floor{};                                   // everything below is trimmed
  Offset next{};
  Offset unread{};               // the first one that a consumer has not committed; `next` without consumers
  std::optional<Offset> held{};  // the first one that a consumer with a hold has not committed
};

// The op does not carry the cause of a trim, so only the replica that proposed it knows it.
enum class TrimCause : std::uint8_t { kUnknown, kAge, kBytes, kHardBytes, kPurge };

struct RetentionVerdict {
  Offset floor{};                                         // to trim up to; that of Retained if nothing goes
  bool roll = false;                                      // the trim begins a segment, because the active one goes too
  std::optional<std::chrono::microseconds> look_again{};  // even if nothing happens meanwhile; never, if time takes nothing away
  TrimCause cause = TrimCause::kUnknown;                  // the last in the enum's order if there are several
};

// What has to go now: whole leading segments. By size and by age, but not what a consumer has not read, if the topic waits for consumers;
// and beyond hard_bytes all the same, unless that consumer has a hold. Pure.
[[nodiscard]] RetentionVerdict judge_retention(const metadata::RetentionOptions& options, const Retained& partition, TimestampUs now);

// What can go early because the disk is short: the records below `limit` that every consumer has committed. The active segment is rolled
// if it has such records, unless it is too small to be worth a new file. Pure.
[[nodiscard]] RetentionVerdict judge_delivered(const Retained& partition, Offset limit);

// The first offset that each group with a retention hold has not committed.
[[nodiscard]] std::map<std::string, Offset> held_offsets(const partition::PartitionState& state);

// Estimates the space of the records from `from` on. Within a segment, it assumes that all records have the same size.
[[nodiscard]] std::uint64_t bytes_from(const Retained& partition, Offset from);

// Whether the next entry begins a segment because the active one, whose first entry is of `since`, has taken entries for long enough.
[[nodiscard]] bool roll_is_due(const metadata::RetentionOptions& options, TimestampUs since, TimestampUs now);
// The same for an entry of `kind`. Records also begin a segment after Kafka's `segment.ms`, if that lets a retention limit act sooner.
[[nodiscard]] bool begins_segment(const metadata::TopicOptions& options, entry::EntryKind kind, TimestampUs since, TimestampUs now);

}  // namespace sluice::node
