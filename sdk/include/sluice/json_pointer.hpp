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

}  // namespace sluice
