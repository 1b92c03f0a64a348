// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/usual_text.hpp"

#include <limits>
#include <optional>

#include <sluice/utf8.hpp>
#include <sluice/values/times.hpp>

#include "connectors/lib/parquet/fixed_values.hpp"

namespace sluice::parquet {
namespace {

constexpr int kUsualDigitsMax = 18;  // an int64 holds them

unsigned digit_of(char c) {
  return static_cast<unsigned char>(c) - unsigned{'0'};
}

// Appends the digits at `at` to `value`, which wraps around after too many, and returns their end.
const char* read_digits(const char* at, const char* end, std::uint64_t& value) {
  for (; at < end && digit_of(*at) <= 9; ++at) value = (value * 10) + digit_of(*at);
  return at;
}

// A JSON number without an exponent, which has at most `scale` digits after its point and `whole_max` before it.
// This takes half the time of values::parse_decimal.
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

template <typename T>
bool set_parsed(std::optional<T> value, Cell& cell) {
  return value && set_fixed(*value, cell);
}

}  // namespace

[[gnu::flatten]] bool convert_usual_text(const blocks::Cell& from, const Column& column, Cell& cell) {
  if (!has_fixed_type(column)) return false;
  const std::string_view text = from.text;
  const bool is_quoted = from.kind == blocks::CellKind::kQuoted;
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
      return is_quoted && set_parsed(values::parse_date(text), cell);
    case TypeKind::kTimestamp:
    case TypeKind::kTimestampTz:
      return is_quoted && set_parsed(values::parse_timestamp(text, column.scale, column.type == TypeKind::kTimestampTz), cell);
    default:
      return false;
  }
}

}  // namespace sluice::parquet
