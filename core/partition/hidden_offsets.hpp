// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "core/partition/aborted_ranges.hpp"

namespace sluice::partition {

inline constexpr std::size_t kHiddenRangesMax = 1024;

// The offsets of transaction markers and aborted batches, also for a while after they are deleted. The list is bounded, so it may lack
// such an offset, but it never has the offset of a committed record. See "The partition" in docs/internals/transactions.md.
class HiddenOffsets {
 public:
  // The producer id of a range whose offsets are known to be hidden. The other ranges are batches of an open transaction, and have the
  // complement of their producer's id. No producer has a negative id, so a checkpoint can store both among the aborted ranges.
  static constexpr std::int64_t kDecided = INT64_MIN;

  // Both take offsets above all earlier ones.
  void add(OffsetRange offsets) { append({kDecided, offsets}); }
  void add_open(std::int64_t producer_id, OffsetRange batch);
  // Hides the producer's open batches at or above `aborted_from`, and forgets the others.
  void decide(std::int64_t producer_id, std::optional<Offset> aborted_from);
  // Keeps only the newest of the ranges below the floor.
  void trim(Offset floor);

  // Appends the hidden offsets below `end` to `gaps`, which stays ascending.
  void merge_into(std::vector<OffsetRange>& gaps, Offset end) const;

  [[nodiscard]] std::span<const AbortedRange> stored() const { return ranges_; }
  // Returns nothing if the ranges overlap, or are too many.
  [[nodiscard]] static std::optional<HiddenOffsets> from_stored(std::vector<AbortedRange> ranges);

  friend bool operator==(const HiddenOffsets&, const HiddenOffsets&) = default;

 private:
  void append(const AbortedRange& range);

  std::vector<AbortedRange> ranges_;  // ascending
};

}  // namespace sluice::partition
