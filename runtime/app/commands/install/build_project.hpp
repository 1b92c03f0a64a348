// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "core/base/result.hpp"

namespace sluice::app {

struct ProjectBuild {
  std::filesystem::path project;  // only read
  std::filesystem::path target;   // an empty directory
  std::filesystem::path prefix;   // of this installation
  std::filesystem::path python;   // empty = python3 from PATH
};

struct BuiltProject {
  std::vector<std::filesystem::path> plugins;  // files in the target
  std::string version;                         // of CMakeLists.txt or pyproject.toml, if it states one
  std::vector<std::string> warnings;
};

// Both block. If a tool fails, they copy its output to standard error.
[[nodiscard]] Result<BuiltProject> build_cpp_project(const ProjectBuild& build);
[[nodiscard]] Result<BuiltProject> build_python_project(const ProjectBuild& build);

[[nodiscard]] bool has_cpp_sdk(const std::filesystem::path& prefix);

}  // namespace sluice::app
