// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "runtime/config/loader.hpp"
#include "runtime/plugin/plugin.hpp"

namespace sluice::app {

[[nodiscard]] plugin::TrialRequest trial_request(const config::ConnectorConfig& connector);

// The errors that `run` would report without I/O: settings that the plugin does not support, and the plugin's own validation.
[[nodiscard]] std::vector<config::Finding> check_connector(const config::ConnectorConfig& connector, plugin::PluginCatalog& plugins);

}  // namespace sluice::app
