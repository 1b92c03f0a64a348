// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace sluice::app {

// Quotes an argument for a command in a hint, unless it has only letters, digits, `_`, `.` and the characters of `also_plain`.
[[nodiscard]] inline std::string as_shell_word(const std::string& text, std::string_view also_plain = {}) {
  constexpr std::string_view kPlain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.";
  if (text.find_first_not_of(std::string(kPlain).append(also_plain)) == std::string::npos) return text;
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? std::string(R"('\'')") : std::string(1, c);
  return word + '\'';
}

}  // namespace sluice::app
