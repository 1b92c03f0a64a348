// SPDX-License-Identifier: Apache-2.0
#include "date.hpp"

#include <charconv>
#include <string>

#include <sluice/time/rfc3339.hpp>

namespace sluice::mongodb_sink {
namespace {

constexpr std::size_t kDateLength = 10;
// The calendar repeats every 400 years.
constexpr std::int64_t kMillisecondsIn2000Years = std::int64_t{5} * 146'097 * 86'400'000;

bool has_only_member(JsonValue value, std::string_view name) {
  auto member = value.begin();
  if (value.kind() != JsonKind::kObject || member == value.end() || (*member).key() != name) return false;
  ++member;
  return member == value.end();
}

std::optional<std::int64_t> integer_of(std::string_view text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

}  // namespace

std::optional<std::int64_t> parse_date(std::string_view text) {
  if (text.size() < kDateLength) return std::nullopt;
  std::string time(text);
  if (time.size() == kDateLength) time += "T00:00:00";
  const std::size_t zone = time.find_first_of("Zz+-", kDateLength);
  if (zone == std::string::npos) {
    time += 'Z';
  } else if (time.size() - zone == 3) {
    time += ":00";
  } else if (time.size() - zone == 5) {
    time.insert(zone + 3, ":");
  }
  // rfc3339_to_us starts in 1970.
  const bool shifted = time[0] == '0' || time[0] == '1';
  if (shifted) time[0] = static_cast<char>(time[0] + 2);
  const auto time_us = rfc3339_to_us(time);
  if (!time_us) return std::nullopt;
  return *time_us / 1000 - (shifted ? kMillisecondsIn2000Years : 0);
}

bool is_extended_date(JsonValue value) {
  return has_only_member(value, "$date");
}

std::optional<std::int64_t> date_of(JsonValue value) {
  if (is_extended_date(value)) value = value["$date"];
  if (has_only_member(value, "$numberLong")) return integer_of(value["$numberLong"].text());
  return value.kind() == JsonKind::kString ? parse_date(value.text()) : value.as_int64();
}

}  // namespace sluice::mongodb_sink
