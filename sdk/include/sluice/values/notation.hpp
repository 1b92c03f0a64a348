// SPDX-License-Identifier: Apache-2.0
// Converts between numbers and the notations of a database, such as that of an interval.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/values/numbers.hpp>
#include <sluice/values/storage.hpp>

namespace sluice::values {

// One instant in two zones is two keys. This notation adds a picosecond for each second west of UTC, which gives PostgreSQL's order.
inline constexpr Notation kZonedKey{.kind = Notation::Kind::kZonedTime, .digits = 12};

// The fraction digits of a notation's numbers. The next two functions use counts of that unit.
[[nodiscard]] int notation_scale(Notation notation);
[[nodiscard]] std::optional<Int128> parse_notation(std::string_view text, Notation notation);
// Writes the usual spelling: dollars, days without months, and UTC.
void append_notation(Int128 count, Notation notation, std::string& out);
// The usual spelling of a stored number. Any other text stays unchanged.
[[nodiscard]] std::string in_notation(std::string_view number, Notation notation);

// Makes a column of numbers, or of lists of them, read the notation of the source's type.
[[nodiscard]] Storage with_notation(Storage storage, const Type& source);

}  // namespace sluice::values
