// SPDX-License-Identifier: Apache-2.0
// Reads numbers and dates as programs and spreadsheets write them.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sluice::readers {

struct SpeltNumber {
  char sign = '\0';
  std::string_view whole = {};  // with its group separators
  std::string_view fraction = {};
  int whole_digits = 0;
  int exponent = 0;
  bool has_exponent = false;
  bool is_grouped = false;
  bool may_be_code = false;  // +49, 12E3 or 1.

  // Appends a JSON number. Unless `is_float`, zero has no sign, and a moderate exponent is applied to the digits.
  void append(bool is_float, std::string& out) const;
};

// `separator` is the decimal point or comma. The other one, a space or an apostrophe may group thousands. 007 is not a number.
[[nodiscard]] std::optional<SpeltNumber> read_spelt_number(std::string_view text, char separator);
// Whether the text, such as 007 or -01.5, is a number except for its leading zeros.
[[nodiscard]] bool is_zero_padded(std::string_view text);

// Sets of the orders that the parts of a date can have.
inline constexpr unsigned kDayFirst = 1;
inline constexpr unsigned kMonthFirst = 2;
inline constexpr unsigned kYearFirst = 4;
inline constexpr unsigned kAnyOrder = 7;

// Go and Docker write nanoseconds. A destination that rounds them keeps the original.
inline constexpr int kSpeltSecondDigitsMax = 9;

struct SpeltTime {
  std::array<int, 3> parts = {};
  unsigned orders = 0;      // in which the parts are a valid date
  bool is_evident = false;  // it starts with a full year or names its month, so it says nothing about other dates
  bool has_short_year = false;
  bool is_dotted = false;
  bool has_clock = false;
  std::array<int, 3> clock = {};
  std::string_view fraction = {};  // with its point
  std::string_view offset = {};

  [[nodiscard]] bool has_nanoseconds() const { return fraction.size() > 7; }
  // Appends ISO 8601. `order` is one of `orders`.
  void append(unsigned order, std::string& out) const;
};

[[nodiscard]] std::optional<SpeltTime> read_spelt_time(std::string_view text);
// From 1, for an English name or its abbreviation. Otherwise -1.
[[nodiscard]] int month_of_name(std::string_view word);

[[nodiscard]] inline bool is_ascii_digit(char c) {
  return c >= '0' && c <= '9';
}
[[nodiscard]] inline bool is_ascii_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

}  // namespace sluice::readers
