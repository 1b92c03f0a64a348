// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/client/types.hpp"

namespace sluice::pipeline {

// A partition that remembers more than this of all sources together is short of room: three quarters of what it may.
inline constexpr std::size_t kSourcesHigh = partition::kSourcesMax / 4 * 3;
inline constexpr std::size_t kSourceStatesBytesHigh = partition::kSourceStatesBytesMax / 4 * 3;

// A split in the log: wherever it was begun, where its newest state is last.
struct KnownSplit {
  struct Place {
    client::PartitionRef partition;
    Epoch epoch;
    std::uint64_t sequence;  // 0: no state
  };
  std::string name{};
  std::vector<Place> places{};

  [[nodiscard]] const Place& newest() const { return places.back(); }
};

// Which of `ended`, the longest ended first, make room: the first half, and those that have no state to go on from. Pure.
[[nodiscard]] std::vector<KnownSplit> choose_forgotten(std::vector<KnownSplit> ended);

}  // namespace sluice::pipeline
