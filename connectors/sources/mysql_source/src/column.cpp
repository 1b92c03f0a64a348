// SPDX-License-Identifier: Apache-2.0
#include "column.hpp"

#include <charconv>

#include <fmt/format.h>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/values/bytes.hpp>

namespace sluice::mysql_source {
namespace {

constexpr unsigned kBinaryCharset = 63;

bool is_string_type(enum_field_types type) {
  return type == MYSQL_TYPE_VARCHAR || (type >= MYSQL_TYPE_TINY_BLOB && type <= MYSQL_TYPE_STRING);
}

bool is_decimal_type(enum_field_types type) {
  return type == MYSQL_TYPE_NEWDECIMAL || type == MYSQL_TYPE_DECIMAL;
}

bool has_binary_values(const MYSQL_FIELD& field) {
  constexpr int kVectorType = 242;
  return (is_string_type(field.type) && field.charsetnr == kBinaryCharset) || field.type == MYSQL_TYPE_GEOMETRY ||
         static_cast<int>(field.type) == kVectorType;
}

// ZEROFILL pads a number, which JSON does not allow.
std::string_view without_padding(std::string_view number) {
  while (number.size() > 1 && number[0] == '0' && number[1] != '.') number.remove_prefix(1);
  return number;
}

}  // namespace

Column::Column(const MYSQL_FIELD& field)
    : name_(field.name),
      type_(field.type),
      is_nullable_((field.flags & NOT_NULL_FLAG) == 0),
      is_unsigned_((field.flags & UNSIGNED_FLAG) != 0),
      is_enumeration_((field.flags & (ENUM_FLAG | SET_FLAG)) != 0),
      is_binary_(has_binary_values(field)),
      length_(static_cast<int>(std::min<std::uint64_t>(field.length, INT32_MAX))),
      scale_(static_cast<int>(field.decimals)),
      precision_(length_ - (scale_ > 0 ? 1 : 0) - (is_unsigned_ ? 0 : 1)) {}

// The size of the narrowest signed integer that holds every value; 0 for other types.
int Column::integer_bytes() const {
  const int factor = is_unsigned_ ? 2 : 1;
  switch (type_) {
    case MYSQL_TYPE_TINY:
      return factor;
    case MYSQL_TYPE_SHORT:
      return 2 * factor;
    case MYSQL_TYPE_INT24:
    case MYSQL_TYPE_LONG:
      return 4 * factor;
    case MYSQL_TYPE_LONGLONG:
      return 8 * factor;
    default:
      return 0;
  }
}

bool Column::is_number() const {
  return integer_bytes() != 0 || is_decimal_type(type_);
}

bool Column::is_text() const {
  return is_string_type(type_) && !is_binary_ && !is_enumeration_;
}

std::string Column::expression(const Settings& settings) const {
  const std::string quoted = "source." + mysql::quote_name(name_);
  if (type_ == MYSQL_TYPE_BIT) return quoted + " + 0";
  // The server prints only six digits of a FLOAT, which is also what the JDBC driver reads.
  return type_ == MYSQL_TYPE_FLOAT && settings.row_format == sql::PayloadFormat::kJson ? quoted + " + 0e0" : quoted;
}

cdc::Cell Column::cell(std::string_view text, const Settings& settings, std::string& scratch) const {
  const bool for_connect = settings.row_format == sql::PayloadFormat::kConnect;
  if (settings.zero_dates_as_null && is_point_in_time() && sql::is_zero_date(text)) return {};
  if (is_binary_) {
    scratch = "\\x";
    values::append_hex(text, scratch);
    text = scratch;
  } else if (type_ == MYSQL_TYPE_YEAR && for_connect) {
    text = scratch = fmt::format("{}-01-01", text);
  } else if (is_zoned() && !sql::is_zero_date(text)) {
    text = scratch = fmt::format("{}+00", text);
  } else if (type_ == MYSQL_TYPE_FLOAT && !for_connect) {
    double number = 0;
    std::from_chars(text.data(), text.data() + text.size(), number);
    text = scratch = fmt::to_string(static_cast<float>(number));
  } else if (is_number() || type_ == MYSQL_TYPE_YEAR || type_ == MYSQL_TYPE_FLOAT || type_ == MYSQL_TYPE_DOUBLE) {
    text = without_padding(text);
  }
  return {.kind = cdc::Cell::Kind::kText, .text = text};
}

cdc::ColumnEntry Column::header_entry(int key_position, const Settings& settings) const {
  constexpr int kUnsignedDigits = 20;
  oid::Modified type;
  if (integer_bytes() > 8 || (type_ == MYSQL_TYPE_BIT && length_ == 64)) {
    type = {.type = oid::kNumeric, .modifier = oid::numeric_modifier(kUnsignedDigits, 0)};
  } else if (integer_bytes() == 8 || type_ == MYSQL_TYPE_BIT) {
    type.type = oid::kInt8;
  } else if (integer_bytes() != 0 || type_ == MYSQL_TYPE_YEAR) {
    type.type = integer_bytes() == 4 ? oid::kInt4 : oid::kInt2;
  } else if (is_decimal_type(type_)) {
    type = {.type = oid::kNumeric, .modifier = oid::numeric_modifier(precision_, scale_)};
  } else if (type_ == MYSQL_TYPE_FLOAT || type_ == MYSQL_TYPE_DOUBLE) {
    type.type = type_ == MYSQL_TYPE_FLOAT ? oid::kFloat4 : oid::kFloat8;
  } else if (is_date()) {
    type.type = oid::kDate;
  } else if (is_point_in_time()) {
    type.type = is_zoned() ? oid::kTimestampTz : oid::kTimestamp;
  } else if (type_ == MYSQL_TYPE_TIME) {
    type.type = oid::kInterval;  // it can be negative or longer than a day
  } else if (type_ == MYSQL_TYPE_JSON) {
    type.type = oid::kJsonb;
  } else if (is_binary_) {
    type.type = oid::kBytea;
  }
  const bool may_be_null = is_nullable_ || (settings.zero_dates_as_null && is_point_in_time());
  return {.name = name_,
          .type = type,
          .key = key_position != 0,
          .key_position = key_position,
          .not_null = !may_be_null,
          .details = {.is_unsigned = type.type == oid::kNumeric && !is_decimal_type(type_) && type_ != MYSQL_TYPE_BIT}};
}

debezium::Column Column::connect_column() const {
  using enum debezium::Type;
  debezium::Column column{.name = name_, .type = is_binary_ ? kBytes : kText, .nullable = is_nullable_};
  if (integer_bytes() == 1 || (type_ == MYSQL_TYPE_BIT && length_ < 8)) {
    column.type = kInt8;
  } else if (integer_bytes() == 2 || integer_bytes() == 4) {
    column.type = integer_bytes() == 2 ? kInt16 : kInt32;
  } else if (integer_bytes() != 0 || type_ == MYSQL_TYPE_BIT) {
    column.type = kInt64;
  } else if (is_decimal_type(type_)) {
    column.type = kDecimal;
    column.precision = precision_;
    column.scale = scale_;
  } else if (type_ == MYSQL_TYPE_FLOAT || type_ == MYSQL_TYPE_DOUBLE) {
    column.type = type_ == MYSQL_TYPE_FLOAT ? kFloat : kDouble;
  } else if (is_date() || type_ == MYSQL_TYPE_YEAR) {
    column.type = kDate;
  } else if (is_point_in_time()) {
    column.type = kTimestamp;
  } else if (type_ == MYSQL_TYPE_TIME) {
    column.type = kTime;
  }
  return column;
}

}  // namespace sluice::mysql_source
