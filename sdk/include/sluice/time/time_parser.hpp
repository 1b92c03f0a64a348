// SPDX-License-Identifier: Apache-2.0
// Reads dates and times strictly: the whole text must match, and every part must be in range. Pure. [any thread]
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace sluice {

struct UnixTime {
  std::int64_t seconds = 0;      // since 1970 UTC
  std::int64_t nanoseconds = 0;  // 0 to 999,999,999
};

// The parts of a time as it was written.
struct TimeParts {
  std::optional<int> year{}, month{}, day{}, day_of_year{};
  std::optional<int> weekday{};  // 0 is Sunday
  int hour = 0, minute = 0, second = 0;
  int nanoseconds = 0;          // further digits are dropped
  std::optional<int> offset{};  // in seconds east of UTC
  std::string_view zone{};      // an abbreviation such as "CET"; points into the text

  // Seconds since 1970 on the writer's clock. Empty if `in_year` has no such date, or the parts contradict each other.
  [[nodiscard]] std::optional<std::int64_t> local_seconds(int in_year) const;
  // False if the time claims to be a leap second, but is not the last second of a day in UTC.
  [[nodiscard]] bool allows(std::int64_t unix_seconds) const { return second < 60 || unix_seconds % 86'400 == 0; }
};

// Reads RFC 3339. Also accepts what databases write: a space for the T or before the offset, and the offsets +01 and +0100.
// A leap second is read as the second after it.
[[nodiscard]] std::optional<UnixTime> parse_rfc3339_time(std::string_view text);

// Reads a time by a strftime pattern with English names. %f is a fraction of a second; ".%f" and ",%f" are optional.
[[nodiscard]] std::optional<TimeParts> parse_time_parts(std::string_view text, std::string_view pattern);

// Why the pattern cannot be used to read or write a point in time; empty if it can.
[[nodiscard]] std::string_view time_pattern_problem(std::string_view pattern, bool reading);

}  // namespace sluice
