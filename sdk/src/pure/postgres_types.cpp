// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>

#include <sluice/change/type.hpp>

namespace sluice {
namespace {

// The OIDs are those of PostgreSQL's pg_type.dat.
struct BuiltInType {
  std::uint32_t oid;
  std::uint32_t array_oid;
  TypeKind kind;
};

constexpr auto kBuiltInTypes = std::to_array<BuiltInType>({
    {16, 1000, TypeKind::kBool},
    {17, 1001, TypeKind::kBinary},
    {20, 1016, TypeKind::kInt64},
    {21, 1005, TypeKind::kInt16},
    {23, 1007, TypeKind::kInt32},
    {25, 1009, TypeKind::kString},
    {114, 199, TypeKind::kJson},
    {700, 1021, TypeKind::kFloat},
    {701, 1022, TypeKind::kDouble},
    {1042, 1014, TypeKind::kString},
    {1043, 1015, TypeKind::kString},
    {1082, 1182, TypeKind::kDate},
    {1083, 1183, TypeKind::kTime},
    {1114, 1115, TypeKind::kTimestamp},
    {1184, 1185, TypeKind::kTimestampTz},
    {1700, 1231, TypeKind::kDecimal},
    {2950, 2951, TypeKind::kUuid},
    {3802, 3807, TypeKind::kJson},
});

constexpr std::int64_t kLengthWord = 4;  // which the modifiers of strings and decimals include
constexpr int kMicrosecondDigits = 6;

Type with_modifier(TypeKind kind, std::int64_t modifier) {
  Type type{.kind = kind};
  modifier = std::min<std::int64_t>(modifier, INT32_MAX);
  if (kind == TypeKind::kTime || kind == TypeKind::kTimestamp || kind == TypeKind::kTimestampTz) {
    type.scale = modifier < 0 || modifier > kMicrosecondDigits ? kMicrosecondDigits : static_cast<int>(modifier);
  } else if (kind == TypeKind::kString && modifier >= kLengthWord) {
    type.precision = static_cast<int>(modifier - kLengthWord);
  } else if (kind == TypeKind::kDecimal && modifier >= kLengthWord) {
    // PostgreSQL allows a scale that is negative or above the precision.
    const auto bits = static_cast<int>(modifier - kLengthWord);
    const int scale = ((bits & 0x7FF) ^ 0x400) - 0x400;
    type.precision = std::max((bits >> 16) - std::min(scale, 0), scale);
    type.scale = std::max(scale, 0);
  }
  return type;
}

}  // namespace

Type type_of_postgres(std::uint32_t oid, std::int64_t modifier) {
  for (const BuiltInType& built_in : kBuiltInTypes) {
    if (built_in.oid == oid) return with_modifier(built_in.kind, modifier);
    if (built_in.array_oid == oid) return {.kind = TypeKind::kList, .children = {with_modifier(built_in.kind, modifier)}};
  }
  return {.kind = TypeKind::kOther};
}

}  // namespace sluice
