// SPDX-License-Identifier: Apache-2.0
// The files that a python transform runs.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::transform {

inline constexpr std::size_t kPythonScriptBytesMax = 4U << 20;

// The path of the interpreter. If `given` is empty, it is .venv/bin/python beside the script, or else python3. A name without a slash is
// looked up in PATH, and returned as it is if it is not there. A relative path starts at `directory`.
[[nodiscard]] std::string python_interpreter(std::string_view given, const std::filesystem::path& script,
                                             const std::filesystem::path& directory);

// The script, and the modules and packages beside it that their import statements name.
[[nodiscard]] std::vector<std::filesystem::path> python_script_files(const std::filesystem::path& script);

}  // namespace sluice::transform
