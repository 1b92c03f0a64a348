// SPDX-License-Identifier: Apache-2.0
#include "connect_columns.hpp"

#include <map>

#include <sluice/change/postgres_oids.hpp>

namespace sluice::postgres {
namespace {

debezium::Column connect_numeric(const SourceColumn& source, NumericMapping mapping) {
  using enum debezium::Type;
  constexpr int kIntegerDigitsMax = 18;
  constexpr int kOpenScale = 127;
  constexpr int kModifierOffset = 4;
  const bool is_open = source.modifier < 0;
  const int precision = is_open ? 0 : (source.modifier - kModifierOffset) >> 16;
  const int scale = is_open ? 0 : oid::numeric_scale(source.modifier);
  const bool is_short = precision <= kIntegerDigitsMax;
  if (mapping != NumericMapping::kNone && is_short && (scale == 0 || (scale < 0 && mapping != NumericMapping::kPrecisionOnly))) {
    if (precision > 4) return {.name = source.name, .type = precision > 9 ? kInt64 : kInt32};
    return {.name = source.name, .type = precision > 2 ? kInt16 : kInt8};
  }
  if (scale > 0 && (mapping == NumericMapping::kBestFitEagerDouble || (mapping == NumericMapping::kBestFit && is_short)))
    return {.name = source.name, .type = kDouble};
  return {.name = source.name, .type = kDecimal, .precision = precision, .scale = is_open ? kOpenScale : scale};
}

}  // namespace

std::optional<debezium::Column> connect_column(const SourceColumn& column, bool is_enum, NumericMapping mapping) {
  using enum debezium::Type;
  static const std::map<Oid, debezium::Type> kTypes = {
      {oid::kBool, kBool},    {oid::kInt2, kInt16},    {oid::kInt4, kInt32}, {oid::kInt8, kInt64},          {oid::kOid, kInt64},
      {oid::kFloat4, kFloat}, {oid::kFloat8, kDouble}, {oid::kText, kText},  {oid::kVarchar, kText},        {oid::kBpchar, kText},
      {oid::kChar, kText},    {oid::kName, kText},     {oid::kJson, kText},  {oid::kJsonb, kText},          {oid::kUuid, kText},
      {oid::kXml, kText},     {oid::kBytea, kBytes},   {oid::kDate, kDate},  {oid::kTimestamp, kTimestamp}, {oid::kTimestampTz, kTimestamp},
      {oid::kTime, kTime}};
  if (column.type == oid::kNumeric) return connect_numeric(column, mapping);
  if (column.type == oid::kMoney) return debezium::Column{.name = column.name, .type = kMoney, .scale = 2};
  if (column.type == oid::kBit && column.modifier == 1) return debezium::Column{.name = column.name, .type = kBool};
  const auto found = kTypes.find(is_enum ? oid::kText : column.type);
  if (found == kTypes.end()) return std::nullopt;
  return debezium::Column{.name = column.name, .type = found->second};
}

}  // namespace sluice::postgres
