// SPDX-License-Identifier: Apache-2.0
#include "timestamp.hpp"

#include <algorithm>
#include <charconv>

#include <sluice/time/time_parser.hpp>

namespace sluice::influxdb_sink {
namespace {

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

// Consumes the first character if it is one of `choices`.
bool take(std::string_view& text, std::string_view choices) {
  if (text.empty() || choices.find(text[0]) == std::string_view::npos) return false;
  text.remove_prefix(1);
  return true;
}

std::string_view take_digits(std::string_view& text) {
  const std::string_view digits(text.begin(), std::ranges::find_if_not(text, is_digit));
  text.remove_prefix(digits.size());
  return digits;
}

bool take_number(std::string_view& text, std::size_t width, unsigned max, unsigned& value) {
  if (width == 0 || text.size() < width) return false;
  const auto [end, error] = std::from_chars(text.data(), text.data() + width, value);
  text.remove_prefix(width);
  return error == std::errc() && end == text.data() && value <= max;
}

// The integer part of whole.fraction * 10^exponent.
std::optional<std::int64_t> scale(std::string_view whole, std::string_view fraction, int exponent) {
  const auto length = static_cast<std::size_t>(std::max<std::ptrdiff_t>(std::ssize(whole) + exponent, 0));
  std::int64_t value = 0;
  for (std::size_t i = 0; i < length; ++i) {
    const char digit = i < whole.size() ? whole[i] : i - whole.size() < fraction.size() ? fraction[i - whole.size()] : '0';
    if (__builtin_mul_overflow(value, 10, &value) || __builtin_add_overflow(value, digit - '0', &value)) return std::nullopt;
  }
  return value;
}

std::optional<std::int64_t> parse_unix_time(std::string_view text, int exponent) {
  const bool negative = take(text, "-");
  const std::string_view whole = take_digits(text);
  const std::string_view fraction = take(text, ".") ? take_digits(text) : "";
  if (take(text, "eE")) {
    const int sign = text.starts_with('-') ? -1 : 1;
    take(text, "+-");
    unsigned power = 0;
    if (!take_number(text, text.size(), 99, power)) return std::nullopt;
    exponent += sign * static_cast<int>(power);
  }
  if (whole.empty() || !text.empty()) return std::nullopt;
  const auto value = scale(whole, fraction, exponent);
  return value && negative ? -*value : value;
}

std::optional<std::int64_t> parse_rfc3339(std::string_view text) {
  const auto time = parse_rfc3339_time(text);
  std::int64_t total = 0;
  if (!time || __builtin_mul_overflow(time->seconds, 1'000'000'000, &total) || __builtin_add_overflow(total, time->nanoseconds, &total))
    return std::nullopt;
  return total;
}

}  // namespace

std::optional<std::int64_t> parse_timestamp(std::string_view text, int unit_exponent) {
  return text.find(':') == std::string_view::npos ? parse_unix_time(text, unit_exponent) : parse_rfc3339(text);
}

}  // namespace sluice::influxdb_sink
