// SPDX-License-Identifier: Apache-2.0
#include "timestamp.hpp"

#include <cstdlib>

#include <sluice/time/time_parser.hpp>
#include <sluice/values/numbers.hpp>

namespace sluice::influxdb_sink {
namespace {

// The integer part of the number times 10^exponent.
std::optional<std::int64_t> parse_unix_time(std::string_view text, int exponent) {
  constexpr std::int64_t kPowerMax = 99;
  const auto number = values::split_number(text, values::NumberSyntax::kSql);
  if (!number || text[number->negative ? 1 : 0] == '.' || std::abs(number->written_exponent.value_or(0)) > kPowerMax) return std::nullopt;
  std::string_view digits = number->digits;
  std::int64_t value = 0;
  for (std::int64_t i = 0; i < number->whole_digits() + exponent; ++i) {
    if (digits.starts_with('.')) digits.remove_prefix(1);
    const int digit = digits.empty() ? 0 : digits.front() - '0';
    digits.remove_prefix(digits.empty() ? 0 : 1);
    if (__builtin_mul_overflow(value, 10, &value) || __builtin_add_overflow(value, digit, &value)) return std::nullopt;
  }
  return number->negative ? -value : value;
}

std::optional<std::int64_t> parse_rfc3339(std::string_view text) {
  const auto time = parse_rfc3339_time(text);
  std::int64_t total = 0;
  if (!time || __builtin_mul_overflow(time->seconds, 1'000'000'000, &total) || __builtin_add_overflow(total, time->nanoseconds, &total))
    return std::nullopt;
  return total;
}

}  // namespace

int likely_unit_exponent(std::string_view text) {
  constexpr std::int64_t kSecondsMax = 100'000'000'000;
  int exponent = 9;
  for (std::int64_t time = std::abs(parse_unix_time(text, 0).value_or(0)); time >= kSecondsMax; time /= 1000) exponent -= 3;
  return exponent;
}

std::optional<std::int64_t> parse_timestamp(std::string_view text, int unit_exponent) {
  return text.find(':') == std::string_view::npos ? parse_unix_time(text, unit_exponent) : parse_rfc3339(text);
}

}  // namespace sluice::influxdb_sink
