// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/column_widening.hpp"

#include <algorithm>
#include <stdexcept>

namespace sluice::sql {
namespace {

constexpr std::string_view kTypeCommentStart = "Type chosen by Sluice: ";

bool is_integer_kind(TypeKind kind) {
  return kind >= TypeKind::kInt16 && kind <= TypeKind::kInt64;
}

bool is_number_kind(TypeKind kind) {
  return kind >= TypeKind::kInt16 && kind <= TypeKind::kDecimal;
}

bool is_time_kind(TypeKind kind) {
  return kind >= TypeKind::kDate && kind <= TypeKind::kTimestampTz;
}

Type as_decimal(const Type& number) {
  if (number.kind == TypeKind::kDecimal) return number;
  if (!is_integer_kind(number.kind)) return {.kind = TypeKind::kDecimal};
  return {.kind = TypeKind::kDecimal, .precision = number.kind == TypeKind::kInt16 ? 5 : number.kind == TypeKind::kInt32 ? 10 : 19};
}

Type common_number(const Type& present, const Type& needed) {
  const auto [low, high] = std::minmax(present.kind, needed.kind);
  if (is_integer_kind(high) || (high != TypeKind::kDecimal && !is_integer_kind(low))) return {.kind = high};
  if (high == TypeKind::kDouble && low < TypeKind::kInt64) return {.kind = high};
  Type a = as_decimal(present);
  const Type b = as_decimal(needed);
  if (a.precision != 0 && b.precision != 0 && a.scale >= b.scale && a.precision - a.scale >= b.precision - b.scale) return a;
  if (a.precision == 0 || b.precision == 0 || std::max(a.precision, b.precision) > kOpenPrecision) return {.kind = TypeKind::kDecimal};
  return {.kind = TypeKind::kDecimal, .precision = kOpenPrecision, .scale = std::max(a.scale, b.scale)};
}

}  // namespace

std::string type_comment(const Type& type) {
  const bool can_widen =
      type.kind == TypeKind::kBool || type.kind == TypeKind::kUuid || is_number_kind(type.kind) || is_time_kind(type.kind);
  return can_widen ? std::string(kTypeCommentStart) + format_type(type) : "";
}

std::optional<Type> type_in_comment(std::string_view comment) {
  if (!comment.starts_with(kTypeCommentStart)) return std::nullopt;
  try {
    return parse_type(comment.substr(kTypeCommentStart.size()));
  } catch (const std::invalid_argument&) {
    return std::nullopt;
  }
}

std::optional<Type> wider_type(const Type& present, const Type& needed) {
  if (needed.kind == TypeKind::kUnknown) return std::nullopt;
  Type common{.kind = TypeKind::kString};
  if (is_number_kind(present.kind) && is_number_kind(needed.kind)) {
    common = common_number(present, needed);
  } else if (present.kind == needed.kind) {
    common = is_time_kind(present.kind) && needed.scale > present.scale ? needed : present;
  }
  return common == present ? std::nullopt : std::optional(common);
}

}  // namespace sluice::sql
