// SPDX-License-Identifier: Apache-2.0
#include "core/partition/epoch.hpp"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>

#include "core/partition/errc.hpp"

namespace sluice::partition {
namespace {

constexpr std::uint64_t kEpochCounterMask = (1ULL << kEpochCounterBits) - 1;
constexpr std::uint64_t kPlacementMax = (UINT64_MAX >> kEpochCounterBits) - 1;

}  // namespace

Epoch counter_of(Epoch epoch) {
  return Epoch(std::max<std::uint64_t>(epoch.value() & kEpochCounterMask, 1));
}

Epoch next_epoch(Epoch current, Epoch placement) {
  return std::max(current, Epoch((placement.value() << kEpochCounterBits) | (current.value() & kEpochCounterMask))).next();
}

Result<void> check_placement(std::string_view owner, Epoch current, Epoch placement) {
  if (placement.value() > kPlacementMax) return fail(Errc::kLimit, fmt::format("placement epoch {} exceeds {}", placement, kPlacementMax));
  const Epoch newest(current.value() >> kEpochCounterBits);
  if (placement == Epoch{} || placement >= newest) return {};
  return fail(Errc::kFenced,
              fmt::format("'{}' has placement epoch {}, but an owner with placement epoch {} has taken over", owner, placement, newest));
}

}  // namespace sluice::partition
