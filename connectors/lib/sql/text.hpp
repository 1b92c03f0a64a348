// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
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

// `hex` has only hexadecimal digits.
[[nodiscard]] inline std::string bytes_of_hex(std::string_view hex) {
  const auto nibble = [](char c) { return (static_cast<unsigned>(c) & 15U) + (c > '9' ? 9 : 0); };
  std::string bytes(hex.size() / 2, '\0');
  for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<char>((nibble(hex[2 * i]) * 16) + nibble(hex[(2 * i) + 1]));
  return bytes;
}

[[nodiscard]] constexpr bool has_character(std::string_view text, char c) {
  return text.find(c) != std::string_view::npos;
}

// The digits after the first point of a number or time, without trailing zeros.
[[nodiscard]] constexpr std::int64_t fraction_digits(std::string_view text) {
  const std::size_t point = text.find('.');
  if (point == std::string_view::npos) return 0;
  return static_cast<std::int64_t>(text.substr(point, text.find_first_not_of("0123456789", point + 1) - point).find_last_not_of('0'));
}

[[nodiscard]] constexpr char ascii_lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

[[nodiscard]] inline std::string lower_case(std::string_view name) {
  std::string out(name);
  for (char& c : out) c = ascii_lower(c);
  return out;
}

[[nodiscard]] inline bool same_ignoring_case(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, {}, ascii_lower, ascii_lower);
}

// The only item whose name matches without regard to ASCII case. Null if there are none or several.
template <typename Items, typename Name>
[[nodiscard]] const typename Items::value_type* find_ignoring_case(const Items& items, std::string_view name, const Name& name_of) {
  const auto matches = [&](const auto& item) { return same_ignoring_case(name_of(item), name); };
  return std::ranges::count_if(items, matches) == 1 ? &*std::ranges::find_if(items, matches) : nullptr;
}

inline constexpr std::string_view kZeroDate = "0000-00-00";

// MySQL's zero value of DATE, DATETIME and TIMESTAMP. PostgreSQL's -infinity stands for it.
[[nodiscard]] constexpr bool is_zero_date(std::string_view text) {
  return text.starts_with(kZeroDate) && text.find_first_of("123456789") == std::string_view::npos;
}

}  // namespace sluice::sql
