// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <sluice/name_template.hpp>

namespace sluice::s3 {

// Escapes a name so that it is exactly one segment of a key.
[[nodiscard]] std::string key_segment(std::string_view name);
// Returns `path` with a final slash, unless it is empty. Throws ConfigError at `pointer` for an empty, "." or ".." segment.
[[nodiscard]] std::string as_directory(std::string path, const char* pointer);
// The parts between the slashes of a path or a template.
[[nodiscard]] std::vector<std::string_view> path_levels(std::string_view path);

// The `path_template` setting. Only HivePath can render {table}. One thread at a time.
class PathTemplate {
 public:
  // Throws ConfigError.
  explicit PathTemplate(std::string_view pattern);

  // Returns the directory, with times in UTC. Throws RecordError if the record lacks a value.
  [[nodiscard]] std::string directory(const NameTemplate::Input& input);
  [[nodiscard]] bool uses_content() const { return name_.uses_content(); }
  // A directory with "x" for every placeholder.
  [[nodiscard]] std::string example() const;

 private:
  NameTemplate name_;
};

}  // namespace sluice::s3
