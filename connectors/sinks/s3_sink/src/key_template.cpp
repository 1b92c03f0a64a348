// SPDX-License-Identifier: Apache-2.0
#include "key_template.hpp"

#include <algorithm>

#include <sluice/http/url.hpp>
#include <sluice/outcome.hpp>

namespace sluice::s3 {
namespace {

// NameTemplate lacks {table}, which also depends on the record.
std::string with_table_as_key(std::string pattern) {
  constexpr std::string_view kTable = "{table}";
  for (std::size_t at = 0; (at = pattern.find(kTable, at)) != std::string::npos;) pattern.replace(at, kTable.size(), "{key}");
  return pattern;
}

}  // namespace

std::string key_segment(std::string_view name) {
  return name.starts_with('.') ? "%2E" + url_encode(name.substr(1)) : url_encode(name);
}

std::string as_directory(std::string path, const char* pointer) {
  if (!path.empty() && !path.ends_with('/')) path += '/';
  for (const char* segment : {"//", "/./", "/../"}) {
    if (('/' + path).find(segment) != std::string::npos) {
      throw ConfigError(pointer, R"(the path must not start with a slash or have an empty, "." or ".." segment)");
    }
  }
  return path;
}

std::vector<std::string_view> path_levels(std::string_view path) {
  std::vector<std::string_view> levels;
  while (!path.empty()) {
    levels.push_back(path.substr(0, path.find('/')));
    path.remove_prefix(std::min(path.size(), levels.back().size() + 1));
  }
  return levels;
}

// Changing the dialect would move the objects of existing configurations.
PathTemplate::PathTemplate(std::string_view pattern)
    : name_("/path_template", with_table_as_key(std::string(pattern)), {.escape = key_segment, .doubled_braces = false, .pad_year = true}) {
  (void)example();
}

std::string PathTemplate::directory(const NameTemplate::Input& input) {
  std::string path;
  name_.render(input, path);
  return as_directory(std::move(path), "/path_template");
}

std::string PathTemplate::example() const {
  return as_directory(name_.example(), "/path_template");
}

}  // namespace sluice::s3
