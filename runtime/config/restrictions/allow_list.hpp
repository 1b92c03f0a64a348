// SPDX-License-Identifier: Apache-2.0
// Decides which files, commands and environment variables a definition from the API or the provider may use.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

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
// `command` is a program and every argument that the definition chooses, including a script or module. It must equal an allowed command.
// The caller must not let the definition set the program's environment or working directory.
[[nodiscard]] Denial check_command(const AllowList& allowed, const std::vector<std::string>& command);
// Refuses an entry of `allowed_commands` whose code a definition could replace by writing to an allowed directory.
[[nodiscard]] Denial check_command_entry(const AllowList& allowed, const std::vector<std::string>& command);

}  // namespace sluice::config
