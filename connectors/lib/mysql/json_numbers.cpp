// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/json_numbers.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include <fmt/format.h>

#include <sluice/values/numbers.hpp>

namespace sluice::mysql {
namespace {

// A number without an exponent is parsed exactly if a double can hold its digits as an integer.
constexpr std::ptrdiff_t kExactJsonDigits = 15;
constexpr std::int64_t kJsonDecimalDigitsMax = 65;

template <typename Number>
std::optional<Number> read_json_number(std::string_view text) {
  Number value{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

// The server prints the shortest digits that give the same double.
bool prints_as(double value, const values::Number& number) {
  const std::string shortest = fmt::format("{}", value);
  const auto printed = values::split_number(shortest);
  return printed && printed->has_same_magnitude(number);
}

// The position after the string that starts at `quote`.
std::size_t end_of_json_string(std::string_view json, std::size_t quote) {
  std::size_t at = quote + 1;
  while (at < json.size() && json[at] != '"') at += json[at] == '\\' ? 2U : 1U;
  return std::min(at + 1, json.size());
}

}  // namespace

bool may_misread_number(std::string_view json) {
  std::ptrdiff_t digits = 0;
  for (const char c : json) {
    if (digits > 0 && (c == 'e' || c == 'E')) return true;
    if (c != '.') digits = c >= '0' && c <= '9' ? digits + 1 : 0;
    if (digits > kExactJsonDigits) return true;
  }
  return false;
}

std::optional<std::string> json_number_literal(std::string_view number) {
  if (!may_misread_number(number) || read_json_number<std::int64_t>(number) || read_json_number<std::uint64_t>(number)) return "";
  const auto parts = values::split_number(number, values::NumberSyntax::kJson);
  if (!parts) return "";
  const auto real = read_json_number<double>(number);
  const std::int64_t scale = std::max<std::int64_t>(parts->scale(), 0);
  const std::int64_t scale_max = kJsonDecimalDigitsMax - std::max<std::int64_t>(parts->whole_digits(), 0);
  const bool is_decimal = scale <= scale_max;
  if (real && (prints_as(*real, *parts) || (!is_decimal && values::parse_double(number)))) return fmt::format("{:.17e}", *real);
  if (!is_decimal) return std::nullopt;
  std::string literal;
  values::append_rounded(*parts, std::clamp(parts->written_scale, scale, scale_max), literal);
  return literal;
}

std::optional<std::string> round_json_numbers(std::string_view json) {
  if (!may_misread_number(json)) return std::nullopt;
  std::string rounded;
  std::size_t copied = 0;
  for (std::size_t at = 0, end = 0; (at = json.find_first_of("\"-0123456789", end)) != std::string_view::npos;) {
    end = json[at] == '"' ? end_of_json_string(json, at) : std::min(json.find_first_not_of("+-.0123456789eE", at), json.size());
    const std::string_view token = json.substr(at, end - at);
    if (json[at] == '"' || json_number_literal(token)) continue;
    const auto real = read_json_number<double>(token);
    rounded.append(json.substr(copied, at - copied)).append(real ? fmt::format("{}", *real) : "null");
    copied = end;
  }
  return copied == 0 ? std::nullopt : std::optional(rounded.append(json.substr(copied)));
}

}  // namespace sluice::mysql
