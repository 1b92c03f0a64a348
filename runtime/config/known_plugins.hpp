// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

inline constexpr std::size_t kPluginsAskedAtOnceMax = 16;

using WantedPlugin = std::pair<std::string, std::string>;  // `plugin` and `plugin_version`
using KnownPlugins = std::map<WantedPlugin, Result<std::vector<PluginConnector>>>;

// Asks for each of these plugins once, side by side: one that hangs while it is inspected holds up the others no longer than itself.
[[nodiscard]] KnownPlugins ask_plugins(const std::set<WantedPlugin>& names, const SchemaSource& schemas);

// Returns a relative path as seen from the directory of `file`, and any other value of `plugin` unchanged.
[[nodiscard]] std::string plugin_relative_to(const std::string& file, const std::string& plugin);

// The plugin's connector `id`, or its only one of this type if `id` is empty. Otherwise adds an error at the key of `document` that is at
// fault.
[[nodiscard]] std::optional<PluginConnector> choose_connector(const KnownPlugins& plugins, const WantedPlugin& plugin, ConnectorType type,
                                                              const std::string& id, const Tree& document, std::vector<Finding>& findings);

}  // namespace sluice::config
