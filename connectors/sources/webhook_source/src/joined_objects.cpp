// SPDX-License-Identifier: Apache-2.0
#include "joined_objects.hpp"

#include <algorithm>
#include <cstddef>

#include <sluice/json_document.hpp>
#include <sluice/record_json.hpp>

namespace sluice::webhook_source {
namespace {

// The size of the object that starts the text, or 0 if there is none.
std::size_t leading_object_size(std::string_view text) {
  if (!text.starts_with('{')) return 0;
  std::size_t depth = 0;
  bool is_in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\\') ++i;
    if (c == '"') is_in_string = !is_in_string;
    if (is_in_string) continue;
    if (c == '{') ++depth;
    if (c == '}') --depth;
    if (depth == 0) return i + 1;
  }
  return 0;
}

}  // namespace

std::vector<std::string_view> split_joined_objects(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  std::vector<std::string_view> objects;
  for (std::size_t at = text.find_first_not_of(kBlanks); at != std::string_view::npos;) {
    const std::size_t size = leading_object_size(text.substr(at));
    if (size == 0) return {};
    objects.push_back(text.substr(at, size));
    at = text.find_first_not_of(kBlanks, at + size);
  }
  const auto is_valid = [](std::string_view object) { return is_valid_json(object, kJsonNestingMax); };
  if (objects.size() < 2 || !std::ranges::all_of(objects, is_valid)) return {};
  return objects;
}

}  // namespace sluice::webhook_source
