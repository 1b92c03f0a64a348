// SPDX-License-Identifier: Apache-2.0
#include "column_value.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include <sluice/utf8.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/scalars.hpp>
#include <sluice/values/times.hpp>

#include "connectors/lib/mongodb/document_table.hpp"

namespace sluice::mongodb_source {

using values::Fit;

namespace {

// Whether a number's text has the scale of a decimal column and fits it, so that decoding would return the same text.
bool is_spelled_for(std::string_view text, const values::Storage& decimal) {
  if (text.starts_with("-0")) return false;  // zero loses its sign
  if (text.starts_with('-')) text.remove_prefix(1);
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const std::int64_t whole = std::ssize(text) - decimal.scale - 1;
  return decimal.scale > 0 && whole > 0 && whole <= decimal.precision - decimal.scale && text[static_cast<std::size_t>(whole)] == '.' &&
         std::ranges::count_if(text, is_digit) == std::ssize(text) - 1;
}

}  // namespace

Fit ColumnValue::convert(const BsonValue& value, std::string_view plain, std::string_view& text) {
  text_.clear();
  const bool is_own_text = storage_.kind == TypeKind::kString && !is_id_ && value.raw().value_type == BSON_TYPE_UTF8;
  const Fit fit = !is_own_text ? write(value, plain) : !plain.empty() || is_utf8(value.text()) ? Fit::kExact : Fit::kReplaced;
  text = is_own_text ? value.text() : text_;
  const auto starts_character = [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) != 0x80U; };
  const bool has_length = storage_.kind == TypeKind::kString && storage_.precision > 0;
  return has_length && std::ranges::count_if(text, starts_character) > storage_.precision ? Fit::kReplaced : fit;
}

void ColumnValue::spell(const bson_value_t& value, std::string_view plain) {
  text_ += plain;
  if (plain.empty()) static_cast<void>(append_plain_scalar(value, text_));
}

Fit ColumnValue::write(const BsonValue& value, std::string_view plain) {
  const bson_value_t& raw = value.raw();
  const auto write_if = [&](bool has_type) {
    if (has_type) spell(raw, plain);
    return has_type ? Fit::kExact : Fit::kReplaced;
  };
  if (is_id_) {
    // An array holds several references.
    if (raw.value_type == BSON_TYPE_ARRAY) return Fit::kReplaced;
    text_ = mongodb::join_key(raw);
    return Fit::kExact;
  }
  switch (storage_.kind) {
    case TypeKind::kBool:
      if (raw.value_type != BSON_TYPE_BOOL) return Fit::kReplaced;
      text_ += raw.value.v_bool ? 't' : 'f';
      return Fit::kExact;
    case TypeKind::kString:
      return write_if(raw.value_type == BSON_TYPE_OID || mongodb::is_uuid(raw));
    case TypeKind::kUuid:
      return write_if(mongodb::is_uuid(raw));
    case TypeKind::kBinary:
      if (raw.value_type != BSON_TYPE_BINARY) return Fit::kReplaced;
      values::append_hex({reinterpret_cast<const char*>(raw.value.v_binary.data), raw.value.v_binary.data_len}, text_ += "\\x");
      return Fit::kExact;
    case TypeKind::kJson:
      append_extended_json(value, format_, Commas::kBare, text_);
      return Fit::kExact;
    case TypeKind::kDate:
    case TypeKind::kTimestamp:
    case TypeKind::kTimestampTz:
      return raw.value_type == BSON_TYPE_DATE_TIME ? write_date(raw, plain) : Fit::kReplaced;
    default:
      return write_number(raw, plain);
  }
}

Fit ColumnValue::write_number(const bson_value_t& value, std::string_view plain) {
  const bson_type_t type = value.value_type;
  const TypeKind kind = storage_.kind;
  const bool is_integer = type == BSON_TYPE_INT32 || type == BSON_TYPE_INT64;
  if (!is_integer && type != BSON_TYPE_DOUBLE && type != BSON_TYPE_DECIMAL128) return Fit::kReplaced;
  spell(value, plain);
  if ((kind == TypeKind::kInt64 && is_integer) || (kind == TypeKind::kInt32 && type == BSON_TYPE_INT32) ||
      (kind == TypeKind::kDouble && type == BSON_TYPE_DOUBLE) || (kind == TypeKind::kDecimal && is_spelled_for(text_, storage_)))
    return Fit::kExact;
  const Fit fit = values::decode_scalar(text_, storage_, number_);
  if (fit == Fit::kReplaced) return fit;
  if (kind == TypeKind::kDecimal) {
    text_.swap(number_.text);
  } else if (kind != TypeKind::kFloat && kind != TypeKind::kDouble) {
    text_ = std::to_string(number_.integer);
    // A fraction is a value of another type.
    if (fit != Fit::kExact) return Fit::kReplaced;
  } else if (std::isfinite(number_.real)) {
    text_ = kind == TypeKind::kFloat ? fmt::to_string(static_cast<float>(number_.real)) : fmt::to_string(number_.real);
  }
  return fit;
}

Fit ColumnValue::write_date(bson_value_t value, std::string_view plain) {
  constexpr std::int64_t kYear1Ms = -62'135'596'800'000;
  constexpr std::size_t kDateBytes = 10;
  std::int64_t& ms = value.value.v_datetime;
  // BSON's range exceeds that of every SQL database.
  if (ms < kYear1Ms || ms >= kYear10000Ms) return Fit::kReplaced;
  const bool is_date = storage_.kind == TypeKind::kDate;
  const std::int64_t unit = is_date ? values::kDaySeconds * 1000 : values::counts_per_second(std::max(3 - storage_.scale, 0));
  const std::int64_t excess = (ms - kYear1Ms) % unit;
  ms -= excess;
  spell(value, excess == 0 ? plain : "");
  text_[kDateBytes] = ' ';
  text_.resize(is_date ? kDateBytes : text_.size() - 1);
  if (storage_.kind == TypeKind::kTimestampTz) text_ += "+00";
  return excess == 0 ? Fit::kExact : Fit::kRounded;
}

}  // namespace sluice::mongodb_source
