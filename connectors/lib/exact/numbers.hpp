// SPDX-License-Identifier: Apache-2.0
// Exact conversions between decimal text and stored numbers. A parser returns nothing if the result would be another number.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sluice::exact {

__extension__ using Int128 = __int128;

// The number times 10^scale, if that is an integer of at most `precision` digits.
[[nodiscard]] std::optional<Int128> parse_decimal(std::string_view text, int precision, int scale);
// Also accepts forms such as 1.0 and 1e3.
[[nodiscard]] std::optional<std::int64_t> parse_integer(std::string_view text);
// A floating-point number holds a text if printing it with as many digits gives the text's digits. These also accept NaN and Infinity.
[[nodiscard]] std::optional<double> parse_double(std::string_view text);
[[nodiscard]] std::optional<float> parse_float(std::string_view text);

// `bytes` is a little-endian integer in two's complement, of 4 to 32 bytes.
void append_decimal(std::string_view bytes, int scale, std::string& out);

}  // namespace sluice::exact
