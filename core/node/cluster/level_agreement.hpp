// SPDX-License-Identifier: Apache-2.0
// The two conditions for raising a cluster's feature level. See "Feature levels" in docs/internals/cluster.md.
#pragma once

#include "core/base/result.hpp"
#include "core/node/cluster/status.hpp"

namespace sluice::node {

// Fails with node.feature_level, and names the members, unless all of them are reachable and run a release that has `level`.
[[nodiscard]] Result<void> check_all_support(const ClusterStatus& status, metadata::FeatureLevel level);
// Also fails unless all members have stored `level` as required.
[[nodiscard]] Result<void> check_all_require(const ClusterStatus& status, metadata::FeatureLevel level);

}  // namespace sluice::node
