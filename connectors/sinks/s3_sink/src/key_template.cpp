// SPDX-License-Identifier: Apache-2.0
#include "key_template.hpp"

#include <sluice/http/url.hpp>
#include <sluice/outcome.hpp>

namespace sluice::s3 {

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

// Changing the dialect would move the objects of existing configurations.
PathTemplate::PathTemplate(std::string_view pattern)
    : name_("/path_template", pattern, {.escape = key_segment, .doubled_braces = false, .pad_year = true}) {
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
