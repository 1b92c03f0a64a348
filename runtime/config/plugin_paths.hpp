// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <string_view>

#include "runtime/config/tree.hpp"

namespace sluice::config {

// Returns `config` with `directory` put in front of every relative path. Paths are the non-empty strings to which the plugin's schema
// gives the format "sluice-path" or "sluice-path-pattern". Input that does not fit the schema is returned unchanged.
[[nodiscard]] Tree resolve_plugin_paths(Tree config, std::string_view schema_json, const std::filesystem::path& directory);

}  // namespace sluice::config
