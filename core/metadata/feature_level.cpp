// SPDX-License-Identifier: Apache-2.0
#include "core/metadata/feature_level.hpp"

#include <fmt/format.h>

#include "core/metadata/errc.hpp"

namespace sluice::metadata {

Result<FeatureLevel> read_feature_level(std::uint16_t number, std::string_view subject) {
  const FeatureLevel level{number};
  if (level > kNewestFeatureLevel) {
    return fail(Errc::kTooNew, fmt::format("{} needs feature level {}, and this release supports levels up to {}. Run a newer release",
                                           subject, level, kNewestFeatureLevel));
  }
  // The initial level is never stored.
  if (level <= FeatureLevel::kInitial) return fail(Errc::kMalformed, fmt::format("{} has the invalid feature level {}", subject, level));
  return level;
}

}  // namespace sluice::metadata
