// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/typed_cells.hpp"

#include <cmath>

#include <sluice/blocks/typed.hpp>

#include "connectors/lib/parquet/fixed_values.hpp"

namespace sluice::parquet {
namespace {

// The years 1 to 9999, in days since 2000.
constexpr std::int64_t kUsualDaysBegin = -730'119;
constexpr std::int64_t kUsualDaysEnd = 2'921'940;

bool set_finite(auto value, Cell& cell) {
  return std::isfinite(value) && set_fixed(value, cell);
}

bool set_decimal(const blocks::Numeric& number, const Column& column, Cell& cell) {
  const int whole_digits = 4 * std::max(number.weight + 1, 0);
  if (!number.is_finite() || number.scale > column.scale || whole_digits + column.scale > kDecimalDigitsMax) return false;
  values::Int128 value = 0;
  const int last = -(number.scale / 4);
  for (int power = number.weight; power >= last; --power) value = (value * 10'000) + number.group(power);
  if (const int digits = number.scale % 4; digits > 0)
    value = (value * decimal_power(digits)) + (number.group(last - 1) / static_cast<unsigned>(decimal_power(4 - digits)));
  value *= decimal_power(column.scale - number.scale);
  return value < decimal_power(column.precision) && set_fixed(number.sign == blocks::Numeric::Sign::kMinus ? -value : value, cell);
}

bool set_microseconds(std::int64_t us, const Column& column, Cell& cell) {
  if (column.scale == 3) return us % 1000 == 0 && set_fixed(us / 1000, cell);
  return column.scale == 6 && set_fixed(us, cell);
}

}  // namespace

bool convert_typed_cell(blocks::Encoding encoding, std::string_view bytes, const Column& column, Cell& cell) {
  using blocks::Encoding, blocks::kDayMicroseconds, blocks::kEpochDaysSince1970, blocks::read_big_endian;
  if (!has_fixed_type(column)) return false;
  const TypeKind type = column.type;
  const bool is_integer = type == TypeKind::kInt32 || type == TypeKind::kInt64;
  switch (encoding) {
    case Encoding::kBool:
      return type == TypeKind::kBool && set_fixed(bytes[0] != 0, cell);
    case Encoding::kInt16:
      return is_integer && set_fixed(std::int64_t{read_big_endian<std::int16_t>(bytes.data())}, cell);
    case Encoding::kInt32:
      return is_integer && set_fixed(std::int64_t{read_big_endian<std::int32_t>(bytes.data())}, cell);
    case Encoding::kInt64:
      return type == TypeKind::kInt64 && set_fixed(read_big_endian<std::int64_t>(bytes.data()), cell);
    case Encoding::kFloat:
      return type == TypeKind::kFloat && set_finite(read_big_endian<float>(bytes.data()), cell);
    case Encoding::kDouble:
      return type == TypeKind::kDouble && set_finite(read_big_endian<double>(bytes.data()), cell);
    case Encoding::kNumeric:
      return type == TypeKind::kDecimal && !column.is_unsigned && set_decimal(blocks::Numeric(bytes), column, cell);
    case Encoding::kDate: {
      const auto days = read_big_endian<std::int32_t>(bytes.data());
      return type == TypeKind::kDate && days >= kUsualDaysBegin && days < kUsualDaysEnd && set_fixed(days + kEpochDaysSince1970, cell);
    }
    case Encoding::kTime: {
      const auto us = read_big_endian<std::int64_t>(bytes.data());
      return type == TypeKind::kTime && us >= 0 && us < kDayMicroseconds && set_microseconds(us, column, cell);
    }
    case Encoding::kTimestamp:
    case Encoding::kTimestampTz: {
      const auto us = read_big_endian<std::int64_t>(bytes.data());
      if (type != (encoding == Encoding::kTimestamp ? TypeKind::kTimestamp : TypeKind::kTimestampTz)) return false;
      return us >= kUsualDaysBegin * kDayMicroseconds && us < kUsualDaysEnd * kDayMicroseconds &&
             set_microseconds(us + (kEpochDaysSince1970 * kDayMicroseconds), column, cell);
    }
    case Encoding::kBytes:
      cell.bytes = bytes;
      return type == TypeKind::kBinary;
    default:
      return false;
  }
}

}  // namespace sluice::parquet
