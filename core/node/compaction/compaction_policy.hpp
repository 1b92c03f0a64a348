// SPDX-License-Identifier: Apache-2.0
// Decides when a partition is compacted, and which segments that releases. Pure.
//
// A partition is compacted when its log reaches twice the size that the last pass left, plus kCompactionGrowthBytes. A partition with few
// writes is compacted about hourly, or less often above 900 MiB. `min.compaction.lag.ms` and `max.compaction.lag.ms` change this schedule.
#pragma once

#include <chrono>
#include <cstdint>

#include "core/metadata/topic.hpp"
#include "core/node/partition/retention.hpp"
#include "core/partition/compacted_prefix.hpp"

namespace sluice::node {

inline constexpr std::uint64_t kCompactionGrowthBytes = 16ULL << 20;  // or the segment size, if that is smaller
inline constexpr std::chrono::seconds kCompactionIntervalMin{1};
inline constexpr std::chrono::seconds kCompactionIntervalMax = std::chrono::hours(1);
inline constexpr std::uint64_t kIdleCopyBytesPerSecond = 256ULL << 10;  // spaces out the passes that growth does not cause

// How long a partition that grows little waits for its next pass.
[[nodiscard]] std::chrono::milliseconds compaction_interval(const metadata::TopicOptions& options);

// The leading segments that hold nothing a reader needs: those that end at or below both bounds.
struct Released {
  Offset offset{};
  Op op{};

  [[nodiscard]] bool covers(const log::EntryLog::SegmentInfo& segment) const {
    return segment.next_offset <= offset && segment.last_op <= op;
  }
};
[[nodiscard]] Released released_by(const partition::CompactedPrefix& prefix, Offset floor);

// Presents each block as a segment of its own, so that retention deletes records in offset order and counts each byte once.
[[nodiscard]] Retained with_blocks(Retained partition, const partition::CompactedPrefix& prefix);

struct CompactionVerdict {
  enum class Action : std::uint8_t {
    kNone,
    kRoll,  // starts a segment, so that a consumer that is always slightly behind can get past the current one, or so that it can age
    kCompact,
  };
  Action action = Action::kNone;
  Offset end{};             // a pass may go up to here
  Offset tombstones_end{};  // and remove the tombstones below this
};
struct CompactionCandidate {
  Retained partition{};
  TimestampUs active_since{};  // of the active segment
  std::uint64_t growth_bytes = kCompactionGrowthBytes;
  Offset stable{UINT64_MAX};  // a pass stops before an open transaction
};
[[nodiscard]] CompactionVerdict judge_compaction(const metadata::TopicOptions& options, const CompactionCandidate& candidate,
                                                 const partition::CompactedPrefix& prefix, TimestampUs now);

}  // namespace sluice::node
