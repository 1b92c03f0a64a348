// SPDX-License-Identifier: Apache-2.0
// The ids of PostgreSQL's built-in types, from its pg_type.dat. Change events use them to describe the columns of any database.
#pragma once

#include <cstdint>

#include <sluice/change/type.hpp>

namespace sluice::oid {

inline constexpr std::uint32_t kBool = 16;
inline constexpr std::uint32_t kBytea = 17;
inline constexpr std::uint32_t kChar = 18;
inline constexpr std::uint32_t kName = 19;
inline constexpr std::uint32_t kInt8 = 20;
inline constexpr std::uint32_t kInt2 = 21;
inline constexpr std::uint32_t kInt4 = 23;
inline constexpr std::uint32_t kText = 25;
inline constexpr std::uint32_t kOid = 26;
inline constexpr std::uint32_t kXid = 28;
inline constexpr std::uint32_t kCid = 29;
inline constexpr std::uint32_t kJson = 114;
inline constexpr std::uint32_t kXml = 142;
inline constexpr std::uint32_t kPoint = 600;
inline constexpr std::uint32_t kBox = 603;
inline constexpr std::uint32_t kFloat4 = 700;
inline constexpr std::uint32_t kFloat8 = 701;
inline constexpr std::uint32_t kMoney = 790;
inline constexpr std::uint32_t kBpchar = 1042;
inline constexpr std::uint32_t kVarchar = 1043;
inline constexpr std::uint32_t kDate = 1082;
inline constexpr std::uint32_t kTime = 1083;
inline constexpr std::uint32_t kTimestamp = 1114;
inline constexpr std::uint32_t kTimestampTz = 1184;
inline constexpr std::uint32_t kInterval = 1186;
inline constexpr std::uint32_t kTimeTz = 1266;
inline constexpr std::uint32_t kBit = 1560;
inline constexpr std::uint32_t kVarbit = 1562;
inline constexpr std::uint32_t kNumeric = 1700;
inline constexpr std::uint32_t kUuid = 2950;
inline constexpr std::uint32_t kLsn = 3220;
inline constexpr std::uint32_t kJsonb = 3802;
inline constexpr std::uint32_t kXid8 = 5069;

// The array type of a type above, or 0.
[[nodiscard]] std::uint32_t array_of(std::uint32_t element);
// The type above that an array type holds, or 0.
[[nodiscard]] std::uint32_t element_of(std::uint32_t array);
// True for a built-in array type, whatever its element.
[[nodiscard]] bool is_array(std::uint32_t type);

// A type with its atttypmod.
struct Modified {
  std::uint32_t type = kText;
  std::int64_t modifier = -1;

  bool operator==(const Modified&) const = default;
};

// The PostgreSQL type that holds every value of `type` exactly. It is jsonb for a nested type that no array holds, and otherwise text.
[[nodiscard]] Modified of(const Type& type);
// The atttypmod of numeric(precision, scale).
[[nodiscard]] std::int64_t numeric_modifier(int precision, int scale);
// The scale in such a modifier. It can be negative.
[[nodiscard]] int numeric_scale(std::int64_t modifier);

}  // namespace sluice::oid
