// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "tests/simulation/transactions/scene.hpp"

namespace sluice::sim::transactions {

struct SeedResult {
  std::optional<Violation> violation{};
  Counts counts{};
};

// Runs one seed, as README.md describes.
[[nodiscard]] SeedResult run_seed(std::uint64_t seed, BrokenRule broken = BrokenRule::kNone);

}  // namespace sluice::sim::transactions
