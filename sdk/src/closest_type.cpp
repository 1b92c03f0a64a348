// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/closest_type.hpp>

#include <algorithm>

#include <sluice/change/columns_header.hpp>
#include <sluice/values/addresses.hpp>
#include <sluice/values/notation.hpp>

namespace sluice::cdc {
namespace {

constexpr int kUint64Digits = 20;

Type noted_decimal(int precision, Notation notation) {
  return {.kind = TypeKind::kDecimal, .precision = precision, .scale = values::notation_scale(notation), .notation = notation};
}

// The number in a name such as mysql:bit(5), or 0.
int length_in_name(std::string_view name, int max) {
  if (!name.ends_with(')')) return 0;
  name.remove_prefix(name.find('(') + 1);
  return static_cast<int>(std::clamp<std::int64_t>(values::parse_integer(name.substr(0, name.find(')'))).value_or(0), 0, max));
}

Type closest_to_bits(int length) {
  const Notation notation{.kind = Notation::Kind::kBits, .digits = length};
  if (length == 64) return noted_decimal(kUint64Digits, notation);
  return {.kind = length < 16 ? TypeKind::kInt16 : TypeKind::kInt64, .notation = notation};
}

Type closest_scalar(std::uint32_t id, const TypeDetails& details) {
  using enum Notation::Kind;
  switch (id) {
    case oid::kOid:
    case oid::kXid:
    case oid::kCid:
      return {.kind = TypeKind::kInt64, .notation = {.kind = kNumeral}};
    case oid::kXid8:
      return noted_decimal(kUint64Digits, {.kind = kNumeral});
    case oid::kLsn:
      return noted_decimal(kUint64Digits, {.kind = kLogPosition});
    case oid::kMoney:
      return noted_decimal(19, {.kind = kMoney, .digits = details.money_scale});
    case oid::kInterval:
      return noted_decimal(22, {.kind = kInterval});
    case oid::kTimeTz:
      return noted_decimal(12, {.kind = kZonedTime});
    default:
      return {.kind = TypeKind::kOther, .names = details.labels};
  }
}

}  // namespace

Type closest_type(const ColumnDescription& column, const TypeDetails& details) {
  const std::string& name = column.native_type;
  if (name == "mysql:inet4") return {.kind = TypeKind::kOther, .precision = values::kIpv4Bits};
  if (name == "mysql:inet6") return {.kind = TypeKind::kOther, .precision = values::kIpv6Bits};
  if (Type exact = type_of(column); exact.kind != TypeKind::kOther) {
    exact.is_unsigned = may_be_unsigned(exact) && (details.is_unsigned || name == "mysql:bigint unsigned");
    return exact;
  }
  if (name.starts_with("mysql:bit")) return closest_to_bits(length_in_name(name, 64));
  const bool has_base = !column.base_type.empty();
  const auto id = static_cast<std::uint32_t>(values::parse_integer(has_base ? column.base_type : name).value_or(0));
  // Debezium gives MySQL's TIME the base type time.
  if (name.starts_with("mysql:time") || id == oid::kTime)
    return noted_decimal(13, {.kind = Notation::Kind::kElapsed, .digits = length_in_name(name, 6)});
  // PostgreSQL's longer bit strings compare as their text does.
  if (id == oid::kBit && (has_base ? column.base_modifier : column.native_modifier) == "1") return closest_to_bits(1);
  if (id == oid::kTimeTz && column.key) return noted_decimal(18, values::kZonedKey);
  // Semicolons separate the items of an array of boxes.
  if (column.base_modifier != kTextArrayModifier && (!oid::is_array(id) || id == oid::array_of(oid::kBox)))
    return closest_scalar(id, details);
  Type item = closest_scalar(column.key ? 0 : oid::element_of(id), details);
  if (item == Type{.kind = TypeKind::kOther}) item.kind = TypeKind::kString;
  return {.kind = TypeKind::kList, .children = {std::move(item)}};
}

void use_closest_types(std::string_view source_columns, TableSchema& table) {
  std::vector<ColumnDescription> columns = describe_columns(source_columns);
  const std::vector<TypeDetails> details = describe_details(source_columns);
  for (std::size_t i = 0; i < columns.size(); ++i) {
    if (type_of(columns[i]).kind != TypeKind::kOther) continue;
    const auto found = std::ranges::find(table.columns, columns[i].name, &TableColumn::name);
    if (found == table.columns.end() || found->type.kind != TypeKind::kOther) continue;
    columns[i].key = columns[i].key || found->key;
    found->type = closest_type(columns[i], {.money_scale = details[i].money_scale});
  }
}

bool may_be_unsigned(const Type& type) {
  return type.kind == TypeKind::kDecimal && type.precision == kUint64Digits && type.scale == 0 && !type.notation;
}

void mark_unsigned_columns(std::string_view source_columns, TableSchema& table) {
  const std::vector<ColumnDescription> columns = describe_columns(source_columns);
  const std::vector<TypeDetails> details = describe_details(source_columns);
  for (std::size_t i = 0; i < columns.size(); ++i) {
    const auto found = std::ranges::find(table.columns, columns[i].name, &TableColumn::name);
    if (found != table.columns.end() && may_be_unsigned(found->type))
      found->type.is_unsigned = closest_type(columns[i], details[i]).is_unsigned;
  }
}

}  // namespace sluice::cdc
