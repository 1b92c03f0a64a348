// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace sluice::sql {

// Encloses text in `mark` and doubles each `mark` inside it. The default makes a standard SQL identifier.
[[nodiscard]] inline std::string quote(std::string_view text, char mark = '"') {
  std::string out(1, mark);
  for (const char c : text) out.append(c == mark ? 2 : 1, c);
  return out + mark;
}

// Appends `item` to a separated list.
inline void append_item(std::string& list, std::string_view item, std::string_view separator = ", ") {
  list.append(list.empty() ? "" : separator).append(item);
}

inline void append_hex(std::string_view bytes, std::string& out) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  for (const char c : bytes) {
    out += kDigits[static_cast<unsigned char>(c) / 16U];
    out += kDigits[static_cast<unsigned char>(c) % 16U];
  }
}

[[nodiscard]] constexpr char ascii_lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

[[nodiscard]] inline std::string lower_case(std::string_view name) {
  std::string out(name);
  for (char& c : out) c = ascii_lower(c);
  return out;
}

inline constexpr std::string_view kZeroDate = "0000-00-00";

// MySQL's zero value of DATE, DATETIME and TIMESTAMP. PostgreSQL's -infinity stands for it.
[[nodiscard]] constexpr bool is_zero_date(std::string_view text) {
  return text.starts_with(kZeroDate) && text.find_first_of("123456789") == std::string_view::npos;
}

}  // namespace sluice::sql
