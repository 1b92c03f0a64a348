// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>
#include <vector>

#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

// Applies the declaration keys `origin`, `acknowledges` and `node_local_with` to a connector's file and its resolved plugin settings.
// An invalid declaration counts as an empty one, because a file without `edition` must not depend on it.
// `written_json` is `settings_json` before its paths were made absolute.
[[nodiscard]] Safeguards safeguards_of(const DaemonConfig& daemon, const PluginConnector& plugin, const Tree& connector,
                                       std::string_view settings_json, std::string_view written_json, std::vector<Finding>& findings);

}  // namespace sluice::config
