// SPDX-License-Identifier: Apache-2.0
// Reads ISO 8601 text for the time types of a schema. The result is empty if the text is invalid or finer than a nanosecond.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/time/time_parser.hpp>

namespace sluice::format {

[[nodiscard]] inline std::optional<UnixTime> read_exact_timestamp(std::string_view text) {
  // The parser drops the digits after the ninth.
  std::string_view fraction = text.substr(std::min(text.find_first_of(".,"), text.size()));
  fraction = fraction.substr(0, fraction.find_first_not_of("0123456789", 1));
  return fraction.find_first_not_of('0', 10) == std::string_view::npos ? parse_rfc3339_time(text) : std::nullopt;
}

// The text has no offset, and is read as UTC.
[[nodiscard]] inline std::optional<UnixTime> read_exact_local_timestamp(std::string_view text) {
  return read_exact_timestamp(std::string(text).append("Z"));
}

// The start of that day.
[[nodiscard]] inline std::optional<UnixTime> read_exact_date(std::string_view text) {
  return read_exact_timestamp(std::string(text).append("T00:00:00Z"));
}

// That time on 1970-01-01.
[[nodiscard]] inline std::optional<UnixTime> read_exact_time_of_day(std::string_view text) {
  const std::optional<UnixTime> time = read_exact_local_timestamp(std::string("1970-01-01T").append(text));
  return time && time->seconds < 86'400 ? time : std::nullopt;
}

}  // namespace sluice::format
