// SPDX-License-Identifier: Apache-2.0
// Writes the stored value of a workbook's cell as a cell of the text that SheetFacts describes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace sluice::containers {

// What a number format makes of a number.
enum class NumberRole : std::uint8_t { kNumber, kDate, kTimestamp, kTime, kDuration };

[[nodiscard]] NumberRole role_of_builtin_format(std::uint64_t id);
[[nodiscard]] NumberRole role_of_format(std::string_view code);

// Appends the shortest text that gives the stored double, or else ISO 8601 with up to milliseconds, which is Excel's resolution. Returns
// false if `stored` is not a number.
[[nodiscard]] bool append_number(std::string_view stored, NumberRole role, bool counts_from_1904, std::string& out);
// For a cell that stores ISO 8601.
void append_iso_time(std::string_view stored, NumberRole role, std::string& out);
// Decodes escapes such as _x000D_. Returns true if the text would pass for a number, a boolean, or a time other than an ISO date.
bool append_text(std::string_view stored, std::string& out);

}  // namespace sluice::containers
