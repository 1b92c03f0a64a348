// SPDX-License-Identifier: Apache-2.0
#include "core/metadata/key_layout.hpp"

#include "core/base/checksum.hpp"

namespace sluice::metadata {
namespace {

// MurmurHash2, by Austin Appleby, with the seed of Kafka's Java client.
std::uint32_t kafka_murmur2(Bytes key) {
  constexpr std::uint32_t kSeed = 0x9747b28c;
  constexpr std::uint32_t kMultiplier = 0x5bd1e995;
  std::uint32_t hash = kSeed ^ static_cast<std::uint32_t>(key.size());
  for (; key.size() >= 4; key = key.subspan(4)) {
    const std::uint32_t word = load_le<std::uint32_t>(key.data()) * kMultiplier;
    hash = (hash * kMultiplier) ^ ((word ^ (word >> 24)) * kMultiplier);
  }
  for (std::size_t i = 0; i < key.size(); ++i) hash ^= std::to_integer<std::uint32_t>(key[i]) << (8 * i);
  if (!key.empty()) hash *= kMultiplier;
  hash = (hash ^ (hash >> 13)) * kMultiplier;
  return hash ^ (hash >> 15);
}

}  // namespace

std::uint32_t KeyLayout::partition_of(Bytes key) const {
  if (partitioner == Partitioner::kMurmur2) return (kafka_murmur2(key) & 0x7fffffffU) % partitions;  // Java clears the sign bit
  return static_cast<std::uint32_t>(xxh3_64(key) % partitions);
}

}  // namespace sluice::metadata
