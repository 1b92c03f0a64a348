// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/usual_text.hpp"

#include <chrono>
#include <limits>

#include <sluice/blocks/typed.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/parquet/fixed_values.hpp"

namespace sluice::parquet {
namespace {

constexpr int kUsualDigitsMax = 18;  // an int64 holds them
constexpr int kUsualFractionDigits = 6;
constexpr std::size_t kDateBytes = 10;
constexpr std::size_t kTimestampBytes = 19;
constexpr unsigned kNoNumber = 100;

unsigned digit_of(char c) {
  return static_cast<unsigned char>(c) - unsigned{'0'};
}

// Appends the digits at `at` to `value`, which wraps around after too many, and returns their end.
const char* read_digits(const char* at, const char* end, std::uint64_t& value) {
  for (; at < end && digit_of(*at) <= 9; ++at) value = (value * 10) + digit_of(*at);
  return at;
}

unsigned two_digits(const char* at) {
  const unsigned high = digit_of(at[0]);
  const unsigned low = digit_of(at[1]);
  return high <= 9 && low <= 9 ? (high * 10) + low : kNoNumber;
}

// A JSON number without an exponent, which has at most `scale` digits after its point and `whole_max` before it.
bool set_usual_number(std::string_view text, int whole_max, int scale, Cell& cell) {
  const bool is_negative = text.starts_with('-');
  const char* const start = text.data() + (is_negative ? 1 : 0);
  const char* const end = text.data() + text.size();
  std::uint64_t digits = 0;
  const char* const point = read_digits(start, end, digits);
  const auto whole = point - start;
  if (whole == 0 || whole > whole_max || (whole > 1 && *start == '0')) return false;
  const auto fraction = point == end ? 0 : end - point - 1;
  if (fraction > scale || whole + fraction > kUsualDigitsMax) return false;
  if (point != end && (*point != '.' || fraction == 0 || read_digits(point + 1, end, digits) != end)) return false;
  const values::Int128 value = decimal_power(scale - static_cast<int>(fraction)) * digits;
  return set_fixed(is_negative ? -value : value, cell);
}

// Reads YYYY-MM-DD as days since 1970.
bool read_usual_date(const char* at, std::int64_t& days) {
  const unsigned century = two_digits(at);
  const unsigned year = two_digits(at + 2);
  const std::chrono::year_month_day date(std::chrono::year(static_cast<int>((century * 100) + year)),
                                         std::chrono::month(two_digits(at + 5)), std::chrono::day(two_digits(at + 8)));
  if (century == kNoNumber || year == kNoNumber || at[4] != '-' || at[7] != '-' || !date.ok()) return false;
  days = std::chrono::sys_days(date).time_since_epoch().count();
  return true;
}

// Reads Z, +HH or +HH:MM, and the same with a minus.
bool read_usual_offset(std::string_view text, std::int64_t& seconds) {
  if (text == "Z") return true;
  if ((text.size() != 3 && (text.size() != 6 || text[3] != ':')) || (text[0] != '+' && text[0] != '-')) return false;
  const std::int64_t hours = two_digits(text.data() + 1);
  const std::int64_t minutes = text.size() == 6 ? two_digits(text.data() + 4) : 0;
  seconds = ((hours * 60) + minutes) * (text[0] == '-' ? -60 : 60);
  return hours < 24 && minutes < 60;
}

bool set_usual_timestamp(std::string_view text, const Column& column, Cell& cell) {
  std::int64_t days = 0;
  if (text.size() < kTimestampBytes || !read_usual_date(text.data(), days)) return false;
  const std::int64_t hour = two_digits(text.data() + 11);
  const std::int64_t minute = two_digits(text.data() + 14);
  const std::int64_t second = two_digits(text.data() + 17);
  if ((text[10] != ' ' && text[10] != 'T') || text[13] != ':' || text[16] != ':' || hour > 23 || minute > 59 || second > 59) return false;
  const char* const end = text.data() + text.size();
  const char* zone = text.data() + kTimestampBytes;
  std::uint64_t fraction = 0;
  if (zone != end && *zone == '.') {
    const char* const first = zone + 1;
    zone = read_digits(first, end, fraction);
    if (zone == first || zone - first > kUsualFractionDigits) return false;
    fraction *= static_cast<std::uint64_t>(decimal_power(kUsualFractionDigits - static_cast<int>(zone - first)));
  }
  std::int64_t offset = 0;
  if (column.type == TypeKind::kTimestampTz ? !read_usual_offset({zone, end}, offset) : zone != end) return false;
  const std::int64_t seconds = (((hour * 60) + minute) * 60) + second - offset;
  return set_microseconds((days * blocks::kDayMicroseconds) + (seconds * 1'000'000) + static_cast<std::int64_t>(fraction), column, cell);
}

}  // namespace

[[gnu::flatten]] bool convert_usual_text(const blocks::Cell& from, const Column& column, Cell& cell) {
  if (!has_fixed_type(column)) return false;
  const std::string_view text = from.text;
  const bool is_quoted = from.kind == blocks::CellKind::kQuoted;
  std::int64_t days = 0;
  switch (column.type) {
    case TypeKind::kString:
      cell.bytes = text;
      return is_quoted && is_utf8(text);
    case TypeKind::kBool:
      return (text == "true" || text == "false") && set_fixed(text.front() == 't', cell);
    case TypeKind::kInt32:
      return set_usual_number(text, std::numeric_limits<std::int32_t>::digits10, 0, cell);
    case TypeKind::kInt64:
      return set_usual_number(text, kUsualDigitsMax, 0, cell);
    case TypeKind::kDecimal:
      return !column.is_unsigned && set_usual_number(text, column.precision - column.scale, column.scale, cell);
    case TypeKind::kDate:
      return is_quoted && text.size() == kDateBytes && read_usual_date(text.data(), days) && set_fixed(days, cell);
    case TypeKind::kTimestamp:
    case TypeKind::kTimestampTz:
      return is_quoted && set_usual_timestamp(text, column, cell);
    default:
      return false;
  }
}

}  // namespace sluice::parquet
