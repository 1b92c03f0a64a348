// SPDX-License-Identifier: Apache-2.0
// The values of the calls that only a partition's primary serves.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/ids.hpp"
#include "core/partition/gaps.hpp"

namespace sluice::node {

// A partition's primary as far as this node knows. A standalone node is member 0 and leads in view 0.
struct Leadership {
  std::optional<std::uint8_t> member{};  // absent during an election
  View view{};
  bool is_local = false;  // this node is the primary and has a quorum
};

// A power loss or a restore leaves a longer gap than this. A shorter one ends with a transaction marker of an imported topic.
inline constexpr std::uint64_t kLongGapOffsets = 1024;

// first <= end <= next.
struct OffsetBounds {
  Offset first{};
  Offset next{};                               // the next record gets this offset
  Offset end{};                                // one past the last record or transaction marker, or `first` if there is none
  std::vector<partition::OffsetRange> gaps{};  // the long ones, and all offsets without a record below `first`
  bool ends_with_marker = false;               // true also if the offsets before `end` may belong to a transaction
  Offset stable{};                             // as `end`, but at most the first record of an open transaction
  Offset uncommitted_end{};                    // `end` is this or `stable`, depending on the isolation

  // True if a reader at `position` is in range and has nothing to read.
  [[nodiscard]] bool is_at_end(Offset position) const { return end <= position && position <= next; }
  // The position that yields the same records as `position` and is closest to them. Unchanged if the reader would miss a record.
  [[nodiscard]] Offset without_gaps(Offset position) const {
    if (is_at_end(position)) return end;
    const Offset skipped = partition::skip_gaps(gaps, position);
    return position > next || skipped < first ? position : std::min(skipped, end);
  }
};

struct PartitionView;
[[nodiscard]] OffsetBounds bounds_of(const PartitionView& view, partition::Isolation isolation = partition::Isolation::kUncommitted);

struct LeaderAppend {
  Offset base_offset{};
  Offset next_offset{};
  std::optional<TimestampUs> timestamp{};  // of the entry; absent for a duplicate
  std::optional<Offset> first_offset{};    // of the partition
};

// Runs on the partition's shard, which it must not block. Destroying it cancels the watch.
using Watcher = std::function<void()>;

// The watchers of one partition.
class Watchers {
 public:
  void add(std::weak_ptr<const Watcher> watcher) {
    if (watchers_.size() == watchers_.capacity()) {
      std::erase_if(watchers_, [](const auto& other) { return other.expired(); });
      watchers_.reserve(2 * watchers_.size());
    }
    watchers_.push_back(std::move(watcher));
  }
  // Calls and removes all of them.
  void wake() {
    for (const auto& watcher : std::exchange(watchers_, {})) {
      if (const auto alive = watcher.lock()) (*alive)();
    }
  }

 private:
  std::vector<std::weak_ptr<const Watcher>> watchers_;
};

}  // namespace sluice::node
