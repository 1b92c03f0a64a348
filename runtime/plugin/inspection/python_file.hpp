// SPDX-License-Identifier: Apache-2.0
// Python plugins: which interpreter runs one, and how it starts. Internal to runtime/plugin.
#pragma once

#include <filesystem>
#include <span>
#include <string_view>

#include "core/base/result.hpp"

namespace sluice::plugin {

inline constexpr std::string_view kPythonSuffix = ".py";

[[nodiscard]] bool is_python_file(const std::filesystem::path& file);

// Returns .venv/bin/python beside the file, or else `configured`, or else python3 from PATH.
// Errors: plugin.no_interpreter, and plugin.writable_by_others for a .venv that another user controls.
[[nodiscard]] Result<std::filesystem::path> interpreter_of(const std::filesystem::path& file, const std::filesystem::path& configured);

// Replaces this process with the interpreter, which runs the Python SDK of this installation with `arguments`. Returns only on failure.
[[nodiscard]] Error exec_python(const char* interpreter, std::span<char*> arguments);

}  // namespace sluice::plugin
