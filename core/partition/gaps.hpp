// SPDX-License-Identifier: Apache-2.0
// Arithmetic on a partition's offset gaps, which are ascending and do not overlap.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>

#include "core/partition/position.hpp"

namespace sluice::partition {

// The first offset at or after `from` that is in no gap.
[[nodiscard]] inline Offset skip_gaps(std::span<const OffsetRange> gaps, Offset from) {
  for (auto gap = std::ranges::upper_bound(gaps, from, {}, &OffsetRange::to); gap != gaps.end() && gap->from <= from; ++gap) from = gap->to;
  return from;
}

// The number of offsets in [from, to) that are in no gap.
[[nodiscard]] inline std::uint64_t count_outside_gaps(std::span<const OffsetRange> gaps, Offset from, Offset to) {
  if (to <= from) return 0;
  std::uint64_t count = to - from;
  for (const OffsetRange& gap : gaps) count -= std::clamp(gap.to, from, to) - std::clamp(gap.from, from, to);
  return count;
}

}  // namespace sluice::partition
