// SPDX-License-Identifier: Apache-2.0
// Exact conversions between ISO 8601 and counts since 1970, in the proleptic Gregorian calendar. `digits` is the number of fraction digits
// of a second: 0 to 9. As in DuckDB, "infinity" is the largest count and "-infinity" its negative.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/values/numbers.hpp>

namespace sluice::values {

inline constexpr std::int64_t kDaySeconds = 86'400;
[[nodiscard]] std::int64_t counts_per_second(int digits);

struct Moment {
  Int128 nanoseconds = 0;  // since 1970 in UTC, or since midnight
  int infinity = 0;        // 1 or -1 instead of a time
  bool has_clock = false;
  bool is_rounded = false;                  // the text has a digit beyond nanoseconds that is not 0
  std::optional<std::int64_t> offset = {};  // in seconds east of UTC
};

// Reads a date with an optional time and offset. Without an offset it is in UTC.
[[nodiscard]] std::optional<Moment> parse_moment(std::string_view text);
// Reads a time of day, up to 24:00.
[[nodiscard]] std::optional<Moment> parse_clock(std::string_view text);

// The parsers also accept PostgreSQL's text. They return nothing if the count cannot hold the value.
[[nodiscard]] std::optional<std::int32_t> parse_date(std::string_view text);
[[nodiscard]] std::optional<std::int64_t> parse_time(std::string_view text, int digits);
// The text must have an offset from UTC if `zoned`, and must not have one otherwise.
[[nodiscard]] std::optional<std::int64_t> parse_timestamp(std::string_view text, int digits, bool zoned);

void append_date(std::int64_t days, std::string& out);
void append_time(std::int64_t count, int digits, std::string& out);
void append_timestamp(Int128 count, int digits, bool zoned, std::string& out);

}  // namespace sluice::values
