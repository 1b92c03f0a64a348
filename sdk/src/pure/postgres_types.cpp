// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>
#include <charconv>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/change/table.hpp>

namespace sluice {
namespace {

struct BuiltInType {
  std::uint32_t oid;
  std::uint32_t array_oid;
  TypeKind kind;
};

// The first entry of a kind is the one that new columns get.
constexpr auto kBuiltInTypes = std::to_array<BuiltInType>({
    {oid::kBool, 1000, TypeKind::kBool},           {oid::kBytea, 1001, TypeKind::kBinary},
    {oid::kInt8, 1016, TypeKind::kInt64},          {oid::kInt2, 1005, TypeKind::kInt16},
    {oid::kInt4, 1007, TypeKind::kInt32},          {oid::kText, 1009, TypeKind::kString},
    {oid::kBpchar, 1014, TypeKind::kString},       {oid::kVarchar, 1015, TypeKind::kString},
    {oid::kJsonb, 3807, TypeKind::kJson},          {oid::kJson, 199, TypeKind::kJson},
    {oid::kFloat4, 1021, TypeKind::kFloat},        {oid::kFloat8, 1022, TypeKind::kDouble},
    {oid::kDate, 1182, TypeKind::kDate},           {oid::kTime, 1183, TypeKind::kTime},
    {oid::kTimestamp, 1115, TypeKind::kTimestamp}, {oid::kTimestampTz, 1185, TypeKind::kTimestampTz},
    {oid::kNumeric, 1231, TypeKind::kDecimal},     {oid::kUuid, 2951, TypeKind::kUuid},
    {oid::kChar, 1002, TypeKind::kOther},          {oid::kName, 1003, TypeKind::kOther},
    {oid::kOid, 1028, TypeKind::kOther},           {oid::kXml, 143, TypeKind::kOther},
    {oid::kPoint, 1017, TypeKind::kOther},         {oid::kBox, 1020, TypeKind::kOther},
    {oid::kMoney, 791, TypeKind::kOther},          {oid::kInterval, 1187, TypeKind::kOther},
    {oid::kTimeTz, 1270, TypeKind::kOther},        {oid::kBit, 1561, TypeKind::kOther},
    {oid::kVarbit, 1563, TypeKind::kOther},        {oid::kXid, 1011, TypeKind::kOther},
    {oid::kCid, 1012, TypeKind::kOther},           {oid::kLsn, 3221, TypeKind::kOther},
    {oid::kXid8, 271, TypeKind::kOther},
});

// The arrays of the remaining built-in types.
constexpr auto kOtherArrayOids = std::to_array<std::uint32_t>(
    {629,  651,  719,  775,  1006, 1008, 1010, 1013, 1018, 1019, 1027, 1034, 1040, 1041, 1263, 2201, 2207, 2208, 2209, 2210, 2211, 2949,
     3643, 3644, 3645, 3735, 3770, 3905, 3907, 3909, 3911, 3913, 3927, 4073, 4090, 4097, 4192, 5039, 6150, 6151, 6152, 6153, 6155, 6157});

constexpr std::int64_t kLengthWord = 4;  // which the modifiers of strings and decimals include
constexpr int kMicrosecondDigits = 6;
constexpr int kNumericDigitsMax = 1000;

bool has_clock(TypeKind kind) {
  return kind == TypeKind::kTime || kind == TypeKind::kTimestamp || kind == TypeKind::kTimestampTz;
}

Type with_modifier(TypeKind kind, std::int64_t modifier) {
  Type type{.kind = kind};
  modifier = std::min<std::int64_t>(modifier, INT32_MAX);
  if (has_clock(kind)) {
    type.scale = modifier < 0 || modifier > kMicrosecondDigits ? kMicrosecondDigits : static_cast<int>(modifier);
  } else if (kind == TypeKind::kString && modifier >= kLengthWord) {
    type.precision = static_cast<int>(modifier - kLengthWord);
  } else if (kind == TypeKind::kDecimal && modifier >= kLengthWord) {
    // PostgreSQL allows a scale that is negative or above the precision.
    const int scale = oid::numeric_scale(modifier);
    type.precision = std::max(static_cast<int>((modifier - kLengthWord) >> 16) - std::min(scale, 0), scale);
    type.scale = std::max(scale, 0);
  }
  return type;
}

template <typename Number>
Number column_number(std::string_view text, Number fallback) {
  std::from_chars(text.data(), text.data() + text.size(), fallback);
  return fallback;
}

}  // namespace

Type type_of_postgres(std::uint32_t oid, std::int64_t modifier) {
  for (const BuiltInType& built_in : kBuiltInTypes) {
    if (built_in.kind == TypeKind::kOther) continue;
    if (built_in.oid == oid) return with_modifier(built_in.kind, modifier);
    if (built_in.array_oid == oid) return {.kind = TypeKind::kList, .children = {with_modifier(built_in.kind, modifier)}};
  }
  return {.kind = TypeKind::kOther};
}

Type type_of_column(std::string_view type, std::string_view modifier, std::string_view base_type, std::string_view base_modifier) {
  const auto native = column_number<std::uint32_t>(type, 0);
  // Debezium's events describe MySQL's TIME as an interval with the base type time, although it can exceed a day.
  if (base_type.empty() || native == oid::kInterval) return type_of_postgres(native, column_number<std::int64_t>(modifier, -1));
  return type_of_postgres(column_number<std::uint32_t>(base_type, 0), column_number<std::int64_t>(base_modifier, -1));
}

std::uint32_t oid::array_of(std::uint32_t element) {
  const auto* const found = std::ranges::find(kBuiltInTypes, element, &BuiltInType::oid);
  return found == kBuiltInTypes.end() ? 0 : found->array_oid;
}

std::uint32_t oid::element_of(std::uint32_t array) {
  const auto* const found = std::ranges::find(kBuiltInTypes, array, &BuiltInType::array_oid);
  return found == kBuiltInTypes.end() ? 0 : found->oid;
}

bool oid::is_array(std::uint32_t type) {
  return element_of(type) != 0 || std::ranges::binary_search(kOtherArrayOids, type);
}

oid::Modified oid::of(const Type& type) {
  if (type.kind == TypeKind::kMap || type.kind == TypeKind::kStruct) return {.type = kJsonb};
  if (type.kind == TypeKind::kList) {
    const Type& element = type.children.at(0);
    if (element.kind >= TypeKind::kList || element.kind == TypeKind::kUnknown || element.kind == TypeKind::kJson) return {.type = kJsonb};
    const Modified scalar = of(element);
    return {.type = array_of(scalar.type), .modifier = scalar.modifier};
  }
  if (type.kind <= TypeKind::kOther || (has_clock(type.kind) && type.scale > kMicrosecondDigits)) return {};
  if (type.kind == TypeKind::kString && type.precision > 0) return {.type = kVarchar, .modifier = type.precision + kLengthWord};
  Modified result{.type = std::ranges::find(kBuiltInTypes, type.kind, &BuiltInType::kind)->oid};
  if (type.kind == TypeKind::kDecimal && type.precision > 0 && type.precision <= kNumericDigitsMax)
    result.modifier = numeric_modifier(type.precision, type.scale);
  if (has_clock(type.kind)) result.modifier = type.scale;
  return result;
}

std::int64_t oid::numeric_modifier(int precision, int scale) {
  return (std::int64_t{precision} * 0x10000) + (static_cast<unsigned>(scale) & 0x7FFU) + kLengthWord;
}

int oid::numeric_scale(std::int64_t modifier) {
  return static_cast<int>((static_cast<std::uint64_t>(modifier - kLengthWord) & 0x7FFU) ^ 0x400U) - 0x400;
}

}  // namespace sluice
