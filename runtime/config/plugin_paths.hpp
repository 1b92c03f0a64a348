// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/config/tree.hpp"

namespace sluice::config {

// Returns `config` with `directory` put in front of every relative path. Paths are the non-empty strings to which the plugin's schema
// gives the format "sluice-path" or "sluice-path-pattern". Input that does not fit the schema is returned unchanged.
[[nodiscard]] Tree resolve_plugin_paths(Tree config, std::string_view schema_json, const std::filesystem::path& directory);

// Returns the name and the value of each setting that has the format "sluice-path". The names start with `table`.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> declared_paths(std::string_view config_json, std::string_view schema_json,
                                                                              const std::string& table);

}  // namespace sluice::config
