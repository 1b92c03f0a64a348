// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "core/base/bytes.hpp"
#include "core/metadata/topic.hpp"

namespace sluice::metadata {

// The topic options that decide the partition of a key.
struct KeyLayout {
  std::uint32_t partitions = 1;
  Partitioner partitioner = Partitioner::kXxh3;

  [[nodiscard]] static KeyLayout of(const TopicOptions& options) { return {options.partitions, options.partitioner}; }
  [[nodiscard]] std::uint32_t partition_of(Bytes key) const;

  friend bool operator==(const KeyLayout&, const KeyLayout&) = default;
};

}  // namespace sluice::metadata
