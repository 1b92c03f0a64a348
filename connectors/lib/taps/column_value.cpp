// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/column_value.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/values/array_text.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/scalars.hpp>
#include <sluice/values/times.hpp>

#include "connectors/lib/taps/json_text.hpp"

namespace sluice::taps {
namespace {

using values::Fit;

constexpr std::int64_t kExponentMax = 1000;
constexpr std::int64_t kDayMicroseconds = values::kDaySeconds * 1'000'000;
// Every sink holds the years 1 to 9999.
constexpr std::int64_t kFirstDay = -719'162;
constexpr std::int64_t kLastDay = 2'932'896;

values::Storage portable_storage(ValueType type) {
  values::Storage storage = values::Storage::of(type_of_postgres(type.type, type.modifier));
  if (storage.kind == TypeKind::kTime) storage.max = kDayMicroseconds - 1;
  if (storage.kind == TypeKind::kDate || storage.kind == TypeKind::kTimestamp || storage.kind == TypeKind::kTimestampTz) {
    const std::int64_t day = storage.kind == TypeKind::kDate ? 1 : kDayMicroseconds;
    storage.min = kFirstDay * day;
    storage.max = ((kLastDay + 1) * day) - 1;
  }
  return storage;
}

bool is_plain_number(std::string_view text) {
  const auto number = values::split_number(text, values::NumberSyntax::kJson);
  return number ? std::abs(number->written_exponent.value_or(0)) <= kExponentMax : values::is_non_finite(text);
}

// The library also reads a database's spellings. In a tap's value they carry information, such as the zeros of 007.
bool has_declared_form(TypeKind kind, JsonKind json, std::string_view text) {
  constexpr std::size_t kClockStart = 11;
  if (kind == TypeKind::kBool) return json == JsonKind::kBool;
  if (kind == TypeKind::kBinary) return json == JsonKind::kString && !text.starts_with('\\');
  if (kind == TypeKind::kDate || kind == TypeKind::kTimestamp)
    return values::parse_moment(text).value_or(values::Moment()).offset.value_or(0) == 0 && text.find("24:") != kClockStart;
  return kind > TypeKind::kDecimal || is_plain_number(text);
}

std::string cell_text(const values::Value& value, std::string_view given) {
  if (value.kind == TypeKind::kBool) return value.integer != 0 ? "t" : "f";
  // A negative zero keeps its sign.
  if (value.kind == TypeKind::kDecimal) return given.starts_with('-') && !value.text.starts_with('-') ? '-' + value.text : value.text;
  std::string text;
  if (value.kind == TypeKind::kBinary) {
    values::append_hex(value.text, text.append("\\x"));
  } else if (value.kind == TypeKind::kDouble && !values::is_non_finite(given)) {
    // With a fraction, a target that infers its types does not take the column for integers.
    text = fmt::to_string(value.real);
    if (text.find_first_of(".e") == std::string::npos) text += ".0";
  } else {
    values::append_json(value, values::JsonStyle::kEvent, text);
    std::erase(text, '"');
  }
  return text;
}

ColumnValue scalar_value(ValueType type, JsonValue json) {
  if (json.kind() == JsonKind::kArray || json.kind() == JsonKind::kObject) return {.fit = Fit::kReplaced};
  const std::string given = as_payload(std::string(json.text()));
  values::Value value;
  const Fit fit = values::decode_scalar(given, portable_storage(type), value);
  if (value.is_null()) return {.fit = fit};
  return {.text = cell_text(value, given), .fit = has_declared_form(value.kind, json.kind(), given) ? fit : std::max(fit, Fit::kRounded)};
}

ColumnValue zoned_time_value(ValueType type, JsonValue json) {
  const auto moment = values::parse_moment(fmt::format("1970-01-01T{}", json.text()));
  if (!moment || !moment->offset) return scalar_value(type, json);
  constexpr std::int64_t kDayNanoseconds = kDayMicroseconds * 1000;
  values::Value value;
  const auto nanoseconds = static_cast<std::int64_t>(((moment->nanoseconds % kDayNanoseconds) + kDayNanoseconds) % kDayNanoseconds);
  std::string utc;
  values::append_time(nanoseconds, /*digits=*/9, utc);
  const Fit fit = values::decode_scalar(utc, portable_storage(type), value);
  const bool is_same = *moment->offset == 0 && nanoseconds == moment->nanoseconds && !moment->is_rounded;
  return {.text = cell_text(value, utc), .fit = is_same ? fit : Fit::kRounded};
}

ColumnValue list_value(ValueType element, JsonValue json, bool reads_offsets) {
  if (json.kind() != JsonKind::kArray) return {.fit = Fit::kReplaced};
  std::string text = "{";
  Fit fit = Fit::kExact;
  for (const JsonValue member : json) {
    if (text.size() > 1) text += ',';
    const ColumnValue item = column_value(element, member, reads_offsets);
    fit = std::max(fit, item.fit);
    if (item.text) {
      values::append_array_item(*item.text, text);
    } else {
      text += "NULL";
    }
  }
  return {.text = text + '}', .fit = fit};
}

// Its type is 0 unless `type` is a list.
ValueType element_type(ValueType type) {
  return {.type = oid::element_of(type.type), .modifier = type.modifier};
}

ValueType list_type(ValueType element) {
  if (element == kUntyped || element.type == oid::kJsonb) return {.type = oid::kJsonb};
  return {.type = oid::array_of(element.type), .modifier = element.modifier};
}

}  // namespace

ValueType value_type_of(const Type& type, bool has_lists) {
  if (type.kind == TypeKind::kUnknown) return kUntyped;
  if (type.kind == TypeKind::kList && has_lists) return list_type(value_type_of(type.children.at(0), /*has_lists=*/false));
  if (type.kind >= TypeKind::kList) return {.type = oid::kJsonb};
  return type.kind == TypeKind::kDecimal ? oid::of(type) : ValueType{.type = oid::of(type).type};
}

ValueType value_type_of(JsonValue value) {
  if (value.kind() == JsonKind::kString) return {};
  if (value.kind() == JsonKind::kBool) return {.type = oid::kBool};
  if (value.kind() == JsonKind::kNumber) return {.type = value.as_int64() ? oid::kInt8 : oid::kNumeric};
  return {.type = oid::kJsonb};
}

ValueType prefer_double(ValueType type) {
  if (const ValueType element = element_type(type); element.type != 0) return list_type(prefer_double(element));
  return type.type == oid::kNumeric && type.modifier < 0 ? ValueType{.type = oid::kFloat8} : type;
}

ValueType wider_type(ValueType type) {
  if (const ValueType element = element_type(type); element.type != 0 && element.type != oid::kText) return list_type(wider_type(element));
  if (type.type == oid::kInt8 || type.type == oid::kFloat8 || (type.type == oid::kNumeric && type.modifier >= 0))
    return {.type = oid::kNumeric};
  return {.type = type.type == oid::kDate ? oid::kTimestampTz : oid::kText};
}

ColumnValue column_value(ValueType type, JsonValue value, bool reads_offsets) {
  if (!value.exists() || value.is_null()) return {};
  if (type.type == oid::kText && value.kind() == JsonKind::kString) return {.text = as_payload(std::string(value.text()))};
  if (type.type == oid::kText || type.type == oid::kJsonb) return {.text = as_strict(to_json(value))};
  if (type.type == oid::kTime && reads_offsets) return zoned_time_value(type, value);
  const ValueType element = element_type(type);
  return element.type != 0 ? list_value(element, value, reads_offsets) : scalar_value(type, value);
}

}  // namespace sluice::taps
