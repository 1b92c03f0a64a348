// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "core/node/cluster/membership.hpp"
#include "runtime/config/daemon_config.hpp"

namespace sluice::placement::cluster {

// Returns null unless the configuration lists several members.
[[nodiscard]] std::shared_ptr<node::ClusterOptions> options_of(const config::DaemonConfig& daemon);

}  // namespace sluice::placement::cluster
