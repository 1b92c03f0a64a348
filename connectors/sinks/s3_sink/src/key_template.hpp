// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <ctime>
#include <string>
#include <string_view>

#include <sluice/record.hpp>

namespace sluice::s3 {

// Escapes a name so that it is exactly one segment of a key.
[[nodiscard]] std::string key_segment(std::string_view name);
// Returns `path` with a final slash, unless it is empty. Throws ConfigError at `pointer` for an empty, "." or ".." segment.
[[nodiscard]] std::string as_directory(std::string path, const char* pointer);
// Expands `path_template` to a directory, in UTC. Throws ConfigError if the template is invalid.
[[nodiscard]] std::string expand_path(std::string_view path_template, const Batch::Location& location, std::time_t time);

}  // namespace sluice::s3
