// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace sluice {

// The JSON pointer (RFC 6901) of the member `name` of the object at `pointer`.
[[nodiscard]] inline std::string child_pointer(std::string pointer, std::string_view name) {
  pointer += '/';
  for (const char& c : name) pointer += c == '~' ? "~0" : c == '/' ? "~1" : std::string_view(&c, 1);
  return pointer;
}

// Appends each name of a dotted path.
[[nodiscard]] inline std::string dotted_pointer(std::string pointer, std::string_view path) {
  for (auto dot = path.find('.'); dot != std::string_view::npos; dot = path.find('.')) {
    pointer = child_pointer(pointer, path.substr(0, dot));
    path.remove_prefix(dot + 1);
  }
  return child_pointer(pointer, path);
}

}  // namespace sluice
