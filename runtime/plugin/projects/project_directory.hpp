// SPDX-License-Identifier: Apache-2.0
// A directory that holds a plugin with its own modules and dependencies.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

namespace sluice::plugin {

// The plugin file of the directory NAME: NAME.py beside a pyproject.toml, NAME.so, or build/NAME.so. Nothing for any other path.
[[nodiscard]] std::optional<std::filesystem::path> project_entry(const std::filesystem::path& directory);

// The names and versions of the packages in a project's .venv. Empty if `script` is a single file.
[[nodiscard]] std::string project_packages(const std::filesystem::path& script);

}  // namespace sluice::plugin
