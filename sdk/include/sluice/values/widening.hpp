// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include <sluice/change/type.hpp>

namespace sluice::values {

// A description of a decimal with this many digits gives only the scale.
inline constexpr int kOpenPrecision = 38;

[[nodiscard]] constexpr bool is_integer_kind(TypeKind kind) {
  return kind >= TypeKind::kInt16 && kind <= TypeKind::kInt64;
}

[[nodiscard]] constexpr bool is_number_kind(TypeKind kind) {
  return kind >= TypeKind::kInt16 && kind <= TypeKind::kDecimal;
}

[[nodiscard]] constexpr bool is_time_kind(TypeKind kind) {
  return kind >= TypeKind::kDate && kind <= TypeKind::kTimestampTz;
}

// A type that holds the values of both. It equals `present` if that already does. Nothing if only text would hold both.
// A struct gains the members that it lacks, and keeps the type of a member that cannot be widened.
[[nodiscard]] std::optional<Type> common_type(const Type& present, const Type& needed);

}  // namespace sluice::values
