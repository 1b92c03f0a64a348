// SPDX-License-Identifier: Apache-2.0
// An ownership epoch holds the owner's placement epoch in its high 40 bits and a counter in its low 24. Placement 0 means none.
#pragma once

#include <string_view>

#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/partition/position.hpp"

namespace sluice::partition {

inline constexpr unsigned kEpochCounterBits = 24;

// The counter alone, at least 1. A partition keeps the highest of its deleted owners, which thus says nothing about their placements.
[[nodiscard]] Epoch counter_of(Epoch epoch);

// The epoch of the next owner. The counter continues across placements, so no epoch repeats after its owner is deleted.
[[nodiscard]] Epoch next_epoch(Epoch current, Epoch placement);

// Errors: partition.fenced if `current` belongs to a newer placement, partition.limit if `placement` does not fit.
[[nodiscard]] Result<void> check_placement(std::string_view owner, Epoch current, Epoch placement);

// Checks a source against its own epoch and its connector's. `sources` maps names to values with an `epoch`.
template <typename Sources>
[[nodiscard]] Result<void> check_source_placement(const Sources& sources, std::string_view source, Epoch placement) {
  for (const std::string_view name : {source, key_of(source)}) {
    const auto found = sources.find(name);
    SLUICE_CHECK(check_placement(source, found == sources.end() ? Epoch{} : found->second.epoch, placement));
  }
  return {};
}

}  // namespace sluice::partition
