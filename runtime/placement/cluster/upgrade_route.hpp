// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/node/node.hpp"
#include "runtime/api/http/router.hpp"

namespace sluice::placement::cluster {

// Adds POST /api/v1/cluster/upgrade, which raises the feature level to this release's. `node` may be standalone, and outlives the router.
void add_upgrade_route(http::Router& router, node::Node& node);

}  // namespace sluice::placement::cluster
