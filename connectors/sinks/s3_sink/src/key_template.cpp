// SPDX-License-Identifier: Apache-2.0
#include "key_template.hpp"

#include <sluice/http/service.hpp>
#include <sluice/name_template.hpp>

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

std::string expand_path(std::string_view path_template, const Batch::Location& location, std::time_t time) {
  // Changing `escape`, `doubled_braces` or `pad_year` would move the objects of existing configurations.
  constexpr NameTemplate::Dialect kDialect{
      .placeholders = "{stream}, {topic}, {partition}, {date}, {year}, {month}, {day}, {hour} or {minute}",
      .escape = key_segment,
      .doubled_braces = false,
      .pad_year = true};
  std::string path;
  NameTemplate("/path_template", path_template, kDialect).render({.location = location, .time = time}, path);
  return as_directory(std::move(path), "/path_template");
}

}  // namespace sluice::s3
