// SPDX-License-Identifier: Apache-2.0
// Recognizes the placeholder that a change event has in place of an unchanged TOAST value. The header is not installed.
#pragma once

#include <charconv>
#include <cstddef>
#include <string_view>

namespace sluice::detail {

inline constexpr std::string_view kUnavailableText = "__debezium_unavailable_value";

// Describes the columns that transforms have added to a change event's row, and their inputs. docs/internals/change-protocol.md has the
// format. An input is a column's name after the prefix, or the id of a step.
inline constexpr std::string_view kDerivedHeader = "sluice.derived";
inline constexpr std::string_view kColumnInputPrefix = "after.";

// The forms of Debezium's text columns, of bytea as base64 and as hex, and of hstore as JSON text.
[[nodiscard]] inline bool is_unavailable_text(std::string_view text) {
  return text == kUnavailableText || text == "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==" ||
         text == "5f5f646562657a69756d5f756e617661696c61626c655f76616c7565" ||
         text == R"({"__debezium_unavailable_value":"__debezium_unavailable_value"})";
}

// An hstore column as a map has this one member.
[[nodiscard]] inline bool is_unavailable_member(std::string_view name, std::string_view text) {
  return name == kUnavailableText && text == kUnavailableText;
}

// An input format turns each number of a date array into that day of 1970. The placeholder's bytes fall into April and May.
[[nodiscard]] inline bool is_unavailable_byte(std::string_view text, char byte) {
  const int month_start = text.starts_with("1970-04-") ? 89 : text.starts_with("1970-05-") ? 119 : 0;
  if (month_start != 0) text.remove_prefix(text.rfind('-') + 1);
  double number = 0;
  const char* const end = text.data() + text.size();
  return !text.empty() && std::from_chars(text.data(), end, number).ptr == end && month_start + number == byte;
}

// An array of text, bytea or uuid has one item. An array of numbers has one item per byte of the placeholder.
template <typename Items>
[[nodiscard]] bool is_unavailable_array(const Items& items) {
  std::size_t count = 0;
  bool single = false;
  for (const auto& item : items) {
    if (single || count == kUnavailableText.size()) return false;
    const std::string_view text = item.text();
    single = count == 0 && (is_unavailable_text(text) || text == "b68a35a7-17ad-35b3-af2a-ae46edb4545a");
    if (!single && !is_unavailable_byte(text, kUnavailableText[count])) return false;
    ++count;
  }
  return single || count == kUnavailableText.size();
}

}  // namespace sluice::detail
