// SPDX-License-Identifier: Apache-2.0
// Writes the stored value of a workbook's cell as a cell of the text that SheetFacts describes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sluice::containers {

// What a number format makes of a number.
enum class NumberRole : std::uint8_t { kNumber, kDate, kTimestamp, kTime, kDuration };
// What a cell holds. kMoment is a date or a timestamp, and kClock a time of day. The last two kinds are loaded as null.
enum class StoredKind : std::uint8_t { kText, kBoolean, kNumber, kMoment, kClock, kDuration, kError, kMissingResult };

[[nodiscard]] NumberRole role_of_builtin_format(std::uint64_t id);
[[nodiscard]] NumberRole role_of_format(std::string_view code);

// Appends the shortest text that gives the finite number, or else ISO 8601 with up to milliseconds, which is Excel's resolution.
[[nodiscard]] StoredKind append_number(double number, NumberRole role, bool counts_from_1904, std::string& out);
// Returns true if the text would pass for a number, a boolean, or a time other than an ISO date.
bool append_text(std::string_view text, std::string& out);

// These are for the XML of .xlsx. The first returns nothing if `stored` is not a number.
[[nodiscard]] std::optional<StoredKind> append_xml_number(std::string_view stored, NumberRole role, bool counts_from_1904,
                                                          std::string& out);
// For a cell that stores ISO 8601.
void append_iso_time(std::string_view stored, NumberRole role, std::string& out);
// As append_text(), but it decodes escapes such as _x000D_.
bool append_xml_text(std::string_view stored, std::string& out);

}  // namespace sluice::containers
