// SPDX-License-Identifier: Apache-2.0
// Decides which files and environment variables a definition from the API or the provider may use.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "runtime/config/keys/definitions_config.hpp"

namespace sluice::config {

// The reason for a refusal, or nothing if access is allowed.
using Denial = std::optional<std::string>;

// Whether `path` is `directory` or lies below it, after resolving symbolic links. Neither needs to exist.
[[nodiscard]] bool is_within(const std::filesystem::path& directory, const std::filesystem::path& path);

[[nodiscard]] Denial check_variable(const AllowList& allowed, const std::string& name);
[[nodiscard]] Denial check_path(const AllowList& allowed, const std::string& path);
// Also checks every symbolic link that the glob currently matches or passes through.
[[nodiscard]] Denial check_glob(const AllowList& allowed, const std::string& pattern);

}  // namespace sluice::config
