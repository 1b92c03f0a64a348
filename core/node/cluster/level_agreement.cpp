// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/level_agreement.hpp"

#include <fmt/ranges.h>

#include <string>
#include <vector>

#include "core/node/errc.hpp"

namespace sluice::node {
namespace {

Result<void> check_members(const ClusterStatus& status, metadata::FeatureLevel level, bool must_require) {
  std::vector<std::string> obstacles;
  for (const MemberStatus& member : status.members) {
    if (!member.reachable) {
      obstacles.push_back(fmt::format("node '{}' is unreachable (start it)", member.name));
    } else if (member.levels.supported < level) {
      obstacles.push_back(fmt::format("node '{}' supports only level {} (upgrade it)", member.name, member.levels.supported));
    } else if (!member.has_space) {
      obstacles.push_back(fmt::format("node '{}' is out of disk space (free some)", member.name));
    } else if (must_require && member.levels.required < level) {
      obstacles.push_back(fmt::format("node '{}' has not stored the level (see its log)", member.name));
    }
  }
  if (obstacles.empty()) return {};
  return fail(Errc::kFeatureLevel, fmt::format("cannot raise the feature level to {}: {}. Then run `sluice cluster upgrade --yes` again",
                                               level, fmt::join(obstacles, "; ")));
}

}  // namespace

Result<void> check_all_support(const ClusterStatus& status, metadata::FeatureLevel level) {
  return check_members(status, level, false);
}

Result<void> check_all_require(const ClusterStatus& status, metadata::FeatureLevel level) {
  return check_members(status, level, true);
}

}  // namespace sluice::node
