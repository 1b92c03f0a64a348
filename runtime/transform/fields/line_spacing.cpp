// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/fields/line_spacing.hpp"

#include <algorithm>
#include <string>

namespace sluice::transform {
namespace {

// Bounds the growth of a line.
constexpr std::size_t kSpacedSeparatorBytesMax = 4;

// The next of `separators` outside a string. `at` must be outside a string.
std::size_t find_json_separator(std::string_view json, std::string_view separators, std::size_t at) {
  for (bool quoted = false; at < json.size(); ++at) {
    if (!quoted && separators.contains(json[at])) return at;
    if (json[at] == '"') quoted = !quoted;
    if (quoted && json[at] == '\\') ++at;
  }
  return std::string_view::npos;
}

std::string_view spaced_separator(std::string_view json, std::string_view separator) {
  const std::size_t at = find_json_separator(json, separator, 0);
  if (at == std::string_view::npos) return separator;
  const std::size_t begin = json.substr(0, at).find_last_not_of(" \t") + 1;
  const std::size_t end = std::min(json.find_first_not_of(" \t", at + 1), json.size());
  return end - begin <= kSpacedSeparatorBytesMax ? json.substr(begin, end - begin) : separator;
}

}  // namespace

std::optional<std::string_view> with_input_spacing(const Event& event, std::string_view line, Arena& arena) {
  if (!event.modified || !event.builtin_input || !event.source->payload) return std::nullopt;
  const std::string_view input = as_text(*event.source->payload);
  if (input.find('{') != input.find_first_not_of("[ \t\r\n\xEF\xBB\xBF")) return std::nullopt;
  const std::string_view colon = spaced_separator(input, ":");
  const std::string_view comma = spaced_separator(input, ",");
  if (colon.size() == 1 && comma.size() == 1) return std::nullopt;
  std::string spaced;
  std::size_t copied = 0;
  for (std::size_t at = 0; (at = find_json_separator(line, ":,", copied)) != std::string_view::npos; copied = at + 1)
    spaced.append(line.substr(copied, at - copied)).append(line[at] == ':' ? colon : comma);
  return arena.copy(spaced.append(line.substr(copied)));
}

}  // namespace sluice::transform
