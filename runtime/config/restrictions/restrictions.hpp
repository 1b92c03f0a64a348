// SPDX-License-Identifier: Apache-2.0
// Finds the settings through which a definition reaches the host, and checks them against the allow-list.
#pragma once

#include <vector>

#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

// Whether `name` can only resolve to a file in the plugin search path.
[[nodiscard]] bool is_plugin_id(std::string_view name);

// Runs before references are resolved and before the plugin is probed.
void restrict_plugin_choice(const Tree& definition, std::vector<Finding>& findings);

// `settings` is [plugin_config] with its references resolved.
void restrict_plugin_config(const AllowList& allowed, const PluginConnector& plugin, const Tree& settings, std::vector<Finding>& findings);

// Checks the files of the payload and key formats, and the files that they import. Runs before the chain is compiled.
void restrict_formats(const AllowList& allowed, const Tree& definition, std::vector<Finding>& findings);

// Returns the names in all `KEYWORD "name";` statements, or nothing if a statement uses comments, escapes or concatenation.
[[nodiscard]] std::optional<std::vector<std::string>> imported_names(std::string_view text, std::string_view keyword);

}  // namespace sluice::config
