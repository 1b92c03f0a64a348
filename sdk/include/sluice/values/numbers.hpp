// SPDX-License-Identifier: Apache-2.0
// Exact conversions between decimal text and stored numbers. A parser returns nothing if the result would be another number.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sluice::values {

__extension__ using Int128 = __int128;

// A finite number as its digits times 10^exponent.
struct Number {
  bool negative = false;
  std::string_view digits{};  // points into the text, has no zero at either end, and may enclose the decimal point
  std::int64_t count = 0;     // of the digits; 0 for zero
  std::int64_t exponent = 0;
  std::int64_t written_scale = 0;  // the fraction digits of the text with its trailing zeros, after applying its exponent
  std::optional<std::int64_t> written_exponent = {};

  // The digits before the point. 0.05 has -1.
  [[nodiscard]] std::int64_t whole_digits() const { return count + exponent; }
  // The fraction digits that the number needs. 500 has -2.
  [[nodiscard]] std::int64_t scale() const { return -exponent; }
  [[nodiscard]] bool has_same_magnitude(const Number& other) const;
};

enum class NumberSyntax : std::uint8_t {
  kPlain,  // JSON's, with leading zeros
  kJson,
  kSql,  // kPlain, and the digits on one side of the point may be missing
};

[[nodiscard]] std::optional<Number> split_number(std::string_view text, NumberSyntax syntax = NumberSyntax::kPlain);
// True for NaN, Infinity and -Infinity.
[[nodiscard]] bool is_non_finite(std::string_view text);
// Writes the number with `scale` fraction digits and no exponent, rounded half away from zero. A negative scale rounds whole digits.
// Zero has no sign. The caller must limit `scale` and the whole digits.
void append_rounded(const Number& number, std::int64_t scale, std::string& out);

// The number times 10^scale, if that is an integer of at most `precision` digits.
[[nodiscard]] std::optional<Int128> parse_decimal(std::string_view text, int precision, int scale);
// Also accepts forms such as 1.0 and 1e3.
[[nodiscard]] std::optional<std::int64_t> parse_integer(std::string_view text);
// A floating-point number holds a text if printing it with as many digits gives the text's digits. These also accept NaN and Infinity.
[[nodiscard]] std::optional<double> parse_double(std::string_view text);
[[nodiscard]] std::optional<float> parse_float(std::string_view text);

// `bytes` is a little-endian integer in two's complement, of 4 to 32 bytes.
void append_decimal(std::string_view bytes, int scale, std::string& out);

}  // namespace sluice::values
