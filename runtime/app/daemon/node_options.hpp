// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/node/node.hpp"
#include "runtime/config/daemon_config.hpp"

namespace sluice::app {

// The options of the daemon's embedded log. Warnings go to the daemon's log; the caller adds the other hooks.
[[nodiscard]] node::NodeOptions node_options_of(const config::DaemonConfig& daemon);

}  // namespace sluice::app
