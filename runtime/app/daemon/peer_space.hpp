// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "core/node/cluster/cluster.hpp"

namespace sluice::app {

// The free disk space that each other reachable member last reported. `cluster` is null on a standalone node.
[[nodiscard]] std::vector<std::uint64_t> free_bytes_of_peers(const node::Cluster* cluster);

}  // namespace sluice::app
