// SPDX-License-Identifier: Apache-2.0
#include "json_literal.hpp"

#include <algorithm>
#include <charconv>
#include <map>

#include <fmt/format.h>

#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>

namespace sluice::mysql_sink {
namespace {

// A number without an exponent is parsed exactly if a double can hold its digits as an integer.
constexpr std::ptrdiff_t kExactDigits = 15;

bool is_decimal_digit(char c) {
  return c >= '0' && c <= '9';
}

bool may_have_inexact_number(std::string_view json) {
  std::ptrdiff_t digits = 0;
  for (const char c : json) {
    if (digits > 0 && (c == 'e' || c == 'E')) return true;
    digits = is_decimal_digit(c) ? digits + 1 : c == '.' ? digits : 0;
    if (digits > kExactDigits) return true;
  }
  return false;
}

void add_inexact_numbers(JsonValue value, const std::string& path, const std::function<std::string(std::string_view)>& quote,
                         std::string& out) {
  if (value.kind() == JsonKind::kArray) {
    std::size_t index = 0;
    for (const JsonValue item : value) add_inexact_numbers(item, fmt::format("{}[{}]", path, index++), quote, out);
  } else if (value.kind() == JsonKind::kObject) {
    std::map<std::string_view, JsonValue> members;  // the last of equal names counts
    for (const JsonValue member : value) members[member.key()] = member;
    for (const auto& [name, member] : members) {
      std::string inner = path + '.';
      append_json_string(name, inner);
      add_inexact_numbers(member, inner, quote, out);
    }
  } else if (const std::string_view text = value.text(); value.kind() == JsonKind::kNumber && text.find_first_of(".eE") != text.npos) {
    double number = 0;
    if (may_have_inexact_number(text) && std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc())
      out += fmt::format(",{},{:.17e}", quote(path), number);
  }
}

}  // namespace

std::string exact_number_arguments(std::string_view json, const std::function<std::string(std::string_view)>& quote) {
  if (!may_have_inexact_number(json)) return "";
  std::string out;
  try {
    JsonDocument document;
    add_inexact_numbers(document.parse(json), "$", quote, out);
  } catch (const RecordError&) {
    return "";
  }
  return out;
}

}  // namespace sluice::mysql_sink
