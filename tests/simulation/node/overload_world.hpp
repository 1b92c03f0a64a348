// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

namespace sluice::sim {

enum class OverloadKind : std::uint8_t {
  kStall,     // all nodes are short of CPU, and one pauses for some seconds
  kFlood,     // all nodes are short of CPU, and clients keep every partition's queue full
  kSlowDisk,  // one disk takes longer than an election timeout, under steady writes
  kRestart,   // all nodes are short of CPU, and one is killed and started again
  kKill,      // after a false alarm, a node of a healthy cluster is killed and must be replaced quickly
};
inline constexpr std::uint64_t kOverloadKinds = 5;

// Runs three or five RoutedNodes with dozens of partitions, on which work takes time. Elections must end, and every partition must accept
// writes, while the limit still holds. The seed determines the run. Returns the violation, or an empty string.
[[nodiscard]] std::string run_overload(OverloadKind kind, std::uint64_t seed, bool fixed_timeouts = false);

}  // namespace sluice::sim
