// SPDX-License-Identifier: Apache-2.0
// A feature level names a set of log operations and stored formats. See "Feature levels" in docs/internals/cluster.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/base/result.hpp"

namespace sluice::metadata {

enum class FeatureLevel : std::uint16_t {
  kInitial = 1,       // release 0.1, and every catalog that has no level
  kNegotiated = 2,    // release 0.2: the catalog and the member file store a level
  kStatePatches = 3,  // release 0.3: a source state may be a patch to the previous one
  kRowBlocks = 4,     // release 0.4: a batch may hold row blocks
  kTransactions = 5,  // release 0.5: Kafka transactions
  kKafkaBatches = 6,  // release 0.6: a batch may hold a Kafka producer's zstd data
};
inline constexpr FeatureLevel kNewestFeatureLevel = FeatureLevel::kKafkaBatches;

[[nodiscard]] constexpr std::uint16_t format_as(FeatureLevel level) {
  return static_cast<std::uint16_t>(level);
}

// Validates a level that was read from `subject`, such as "the catalog". Errors: metadata.too_new, metadata.malformed.
[[nodiscard]] Result<FeatureLevel> read_feature_level(std::uint16_t number, std::string_view subject);

}  // namespace sluice::metadata
