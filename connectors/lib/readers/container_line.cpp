// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/container_line.hpp"

#include <algorithm>

namespace sluice::readers {
namespace {

// The value of a member of Docker's line that has no escapes. Docker writes `stream` before `attrs`, and `time` after them.
std::string_view docker_member(std::string_view members, std::size_t name, std::size_t name_bytes) {
  if (name == std::string_view::npos) return {};
  const std::size_t quote = members.find('"', name + name_bytes);
  return quote == std::string_view::npos ? std::string_view() : members.substr(quote + 1, members.find('"', quote + 1) - quote - 1);
}

std::optional<ContainerLine> parse_docker_line(std::string_view line) {
  const std::size_t start = line.find_first_not_of(' ', std::string_view(R"({"log":)").size());
  if (start == std::string_view::npos || line[start] != '"' || !line.ends_with('}')) return std::nullopt;
  std::size_t end = start + 1;
  bool ends_line = false;
  for (; end < line.size() && line[end] != '"'; ++end) {
    ends_line = line.substr(end).starts_with("\\n");
    if (line[end] == '\\') ++end;
  }
  if (end >= line.size()) return std::nullopt;
  const std::string_view suffix = line.substr(end);
  const std::string_view stream = docker_member(suffix, suffix.find(R"("stream":)"), 9);
  const std::string_view time = docker_member(suffix, suffix.rfind(R"("time":)"), 7);
  if ((stream != "stdout" && stream != "stderr") || time.empty()) return std::nullopt;
  return ContainerLine{.prefix = line.substr(0, start + 1),
                       .body = line.substr(start + 1, end - start - 1),
                       .suffix = suffix,
                       .time = time,
                       .stream = stream == "stdout" ? kStdout : kStderr,
                       .partial = !ends_line,
                       .docker = true};
}

// TIME stdout|stderr F|P[:more tags] MESSAGE
std::optional<ContainerLine> parse_cri_line(std::string_view line) {
  const std::size_t space = line.find(' ');
  if (space == std::string_view::npos || space < 20 || line[4] != '-' || line[10] != 'T') return std::nullopt;
  const std::string_view stream = line.substr(space, 8);
  if (stream != " stdout " && stream != " stderr ") return std::nullopt;
  const std::size_t tags_end = std::min(line.find(' ', space + stream.size()), line.size());
  const std::string_view tags = line.substr(0, tags_end).substr(space + stream.size());
  const std::string_view tag = tags.substr(0, tags.find(':'));
  if (tag != "F" && tag != "P") return std::nullopt;
  const std::string_view prefix = line.substr(0, tags_end + 1);
  return ContainerLine{.prefix = prefix,
                       .body = line.substr(prefix.size()),
                       .time = line.substr(0, space),
                       .stream = stream == " stdout " ? kStdout : kStderr,
                       .partial = tag == "P"};
}

}  // namespace

std::optional<ContainerLine> parse_container_line(std::string_view line) {
  return line.starts_with(R"({"log":)") ? parse_docker_line(line) : parse_cri_line(line);
}

}  // namespace sluice::readers
