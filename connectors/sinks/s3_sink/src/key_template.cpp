// SPDX-License-Identifier: Apache-2.0
#include "key_template.hpp"

#include <fmt/chrono.h>

#include "connectors/lib/s3/signature.hpp"

namespace sluice::s3 {
namespace {

std::string expand_placeholder(std::string_view placeholder, const PartitionName& name, const std::tm& time) {
  if (placeholder == "{stream}") return key_segment(name.stream);
  if (placeholder == "{topic}") return key_segment(name.topic);
  if (placeholder == "{partition}") return std::to_string(name.partition);
  if (placeholder == "{date}") return fmt::format("{:%Y-%m-%d}", time);
  if (placeholder == "{year}") return fmt::format("{:%Y}", time);
  if (placeholder == "{month}") return fmt::format("{:%m}", time);
  if (placeholder == "{day}") return fmt::format("{:%d}", time);
  if (placeholder == "{hour}") return fmt::format("{:%H}", time);
  if (placeholder == "{minute}") return fmt::format("{:%M}", time);
  throw ConfigError("/path_template", fmt::format("unknown placeholder {}", placeholder),
                    "use {stream}, {topic}, {partition}, {date}, {year}, {month}, {day}, {hour} or {minute}");
}

}  // namespace

std::string key_segment(std::string_view name) {
  return name.starts_with('.') ? "%2E" + uri_encode(name.substr(1)) : uri_encode(name);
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

std::string expand_path(std::string_view path_template, const PartitionName& name, std::time_t time) {
  const std::tm utc = fmt::gmtime(time);
  std::string path;
  for (std::size_t at = 0; at < path_template.size(); ++at) {
    if (path_template[at] != '{') {
      path += path_template[at];
      continue;
    }
    const std::size_t end = path_template.find('}', at);
    if (end == std::string_view::npos) throw ConfigError("/path_template", "a placeholder has no closing brace");
    path += expand_placeholder(path_template.substr(at, end - at + 1), name, utc);
    at = end;
  }
  return as_directory(std::move(path), "/path_template");
}

}  // namespace sluice::s3
