// SPDX-License-Identifier: Apache-2.0
// Exact conversions between ISO 8601 and counts since 1970, in the proleptic Gregorian calendar. `digits` is the number of fraction digits
// of a second: 0, 3, 6 or 9. As in DuckDB, "infinity" is the largest count and "-infinity" its negative.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "connectors/lib/exact/numbers.hpp"

namespace sluice::exact {

// The parsers also accept PostgreSQL's text. They return nothing if the count cannot hold the value.
[[nodiscard]] std::optional<std::int32_t> parse_date(std::string_view text);
[[nodiscard]] std::optional<std::int64_t> parse_time(std::string_view text, int digits);
// The text must have an offset from UTC if `zoned`, and must not have one otherwise.
[[nodiscard]] std::optional<std::int64_t> parse_timestamp(std::string_view text, int digits, bool zoned);

void append_date(std::int64_t days, std::string& out);
void append_time(std::int64_t count, int digits, std::string& out);
void append_timestamp(Int128 count, int digits, bool zoned, std::string& out);

}  // namespace sluice::exact
