// SPDX-License-Identifier: Apache-2.0
// The arguments of the sinks' action `forget_offsets`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::offsets {

struct NamedPartition {
  std::string stream;
  std::string topic;
  std::uint32_t partition = 0;

  friend bool operator==(const NamedPartition&, const NamedPartition&) = default;
};

// An empty list stands for all partitions.
using PartitionList = std::vector<NamedPartition>;

// Reads the optional argument `partitions`. Throws RecordError if it is empty or invalid.
[[nodiscard]] PartitionList requested_partitions(std::string_view arguments);

}  // namespace sluice::offsets
