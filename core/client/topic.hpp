// SPDX-License-Identifier: Apache-2.0
// Names, options and descriptions of streams, topics and partitions, as the runtime and the control plane see them.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/metadata/key_layout.hpp"
#include "core/metadata/topic.hpp"
#include "core/partition/position.hpp"

namespace sluice::client {

using entry::Codec;
using metadata::Cleanup;
using metadata::KeyLayout;
using metadata::kInternalStream;
using metadata::kKafkaStream;
using metadata::kPartitionsMax;
using metadata::kSegmentBytesMax;
using metadata::kSegmentBytesMin;
using metadata::parse_compression;
using metadata::parse_topic_name;
using metadata::Partitioner;
using metadata::RetentionOptions;
using metadata::TimestampType;
using metadata::to_string;
using metadata::TopicName;
using metadata::TopicOptions;

// One partition of one incarnation of a topic: what every data call names. A recreated topic has other group ids.
struct PartitionRef {
  GroupId group{};
  friend auto operator<=>(const PartitionRef&, const PartitionRef&) = default;
};

struct PartitionInfo {
  PartitionIndex index{};
  PartitionRef ref{};
  // Set if this partition is not served: recovery refused it, or a write of it failed. Its bytes are untouched, every call on it fails
  // with this error, and the fields below are 0.
  std::optional<Error> refused{};
  Offset first_offset{};  // earliest readable
  Offset next_offset{};   // the end of the log, which includes the records behind an open transaction
  std::uint64_t size_bytes = 0;
  // What the scrub of complete segments has done in this run.
  struct Scrub {
    std::uint64_t bytes = 0;       // that were looked at
    std::size_t due_segments = 0;  // to be verified, for the first time since the start or once more
    std::vector<Error> damage{};   // one for each damaged segment, with segment and position
  };
  Scrub scrub{};
  std::vector<partition::OffsetRange> gaps{};  // offsets that hold no record, or an aborted one; ascending
  struct Compaction {
    Offset end{};               // the offsets below it are compacted, and `gaps` does not list theirs
    std::uint64_t records = 0;  // between first_offset and `end`
    std::uint64_t passes = 0;
    std::uint64_t removed = 0;
    // The remaining fields describe this node, while it is the partition's primary.
    std::optional<double> progress{};  // of the running pass, from 0 to 1
    std::uint64_t failures = 0;
    std::optional<Error> error{};  // of the last pass, if it failed
  };
  Compaction compaction{};
  // See partition::hold_name().
  struct Hold {
    std::string group{};
    std::uint64_t bytes = 0;  // an estimate of the space that the group's uncommitted records take
  };
  std::vector<Hold> holds{};
  // The groups that have a position here, by name. Retention can wait for them. Empty on the Kafka back end.
  struct Consumer {
    std::string group{};
    Offset committed_next{};
  };
  std::vector<Consumer> consumers{};
  bool is_added = false;                      // after the topic was created
  std::uint64_t undelivered_deleted = 0;      // records that retention or a purge deleted before delivery, in this run
  std::chrono::microseconds clock_behind{0};  // how far the newest entry is dated in the future
  // For records that are dated in the future: those below `next` are at least this old. Ascending by offset.
  struct Arrival {
    Offset next{};
    std::chrono::microseconds age{0};
  };
  std::vector<Arrival> arrivals{};

  // The oldest open Kafka transaction that has records here.
  struct OpenTransaction {
    std::string transactional_id{};
    TimestampUs since{};
    Offset first_offset{};  // of its records that are not deleted
  };
  std::optional<OpenTransaction> open_transaction{};

  // Where reads stop, and where "latest" starts.
  [[nodiscard]] Offset stable_offset() const { return open_transaction ? open_transaction->first_offset : next_offset; }

  // Null if the group has no hold.
  [[nodiscard]] const Hold* hold_of(std::string_view group) const {
    const auto found = std::ranges::find(holds, group, &Hold::group);
    return found == holds.end() ? nullptr : &*found;
  }

  // The number of offsets in [from, to) that are not in a gap. An upper bound if the range covers only some of the compacted offsets.
  [[nodiscard]] std::uint64_t records_between(Offset from, Offset to) const {
    if (to <= from) return 0;
    if (from < compaction.end && first_offset < compaction.end)
      return std::min(compaction.records, std::min(to, compaction.end) - from) + records_between(compaction.end, to);
    std::uint64_t records = to - from;
    for (const partition::OffsetRange& gap : gaps) records -= std::clamp(gap.to, from, to) - std::clamp(gap.from, from, to);
    return records;
  }
};

struct TopicInfo {
  TopicName name{};
  Incarnation incarnation{};
  TopicOptions options{};
  std::vector<PartitionInfo> partitions{};  // by index
};

}  // namespace sluice::client
