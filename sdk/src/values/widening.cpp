// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/widening.hpp>

#include <algorithm>

namespace sluice::values {
namespace {

Type as_decimal_type(const Type& number) {
  if (number.kind == TypeKind::kDecimal) return number;
  if (!is_integer_kind(number.kind)) return {.kind = TypeKind::kDecimal};
  return {.kind = TypeKind::kDecimal, .precision = number.kind == TypeKind::kInt16 ? 5 : number.kind == TypeKind::kInt32 ? 10 : 19};
}

Type common_number(const Type& present, const Type& needed) {
  const auto [low, high] = std::minmax(present.kind, needed.kind);
  if (is_integer_kind(high) || (high != TypeKind::kDecimal && !is_integer_kind(low)) ||
      (high == TypeKind::kDouble && low < TypeKind::kInt64)) {
    return high == present.kind ? present : Type{.kind = high};
  }
  Type a = as_decimal_type(present);
  const Type b = as_decimal_type(needed);
  if (a.precision != 0 && b.precision != 0 && a.scale >= b.scale && a.precision - a.scale >= b.precision - b.scale) return a;
  if (a.precision == 0 || b.precision == 0 || std::max(a.precision, b.precision) > kOpenPrecision) return {.kind = TypeKind::kDecimal};
  return {.kind = TypeKind::kDecimal, .precision = kOpenPrecision, .scale = std::max(a.scale, b.scale)};
}

Type common_struct(Type common, const Type& needed) {
  for (std::size_t i = 0; i < needed.names.size(); ++i) {
    const auto at = static_cast<std::size_t>(std::ranges::find(common.names, needed.names[i]) - common.names.begin());
    if (at == common.names.size()) {
      common.names.push_back(needed.names[i]);
      common.children.push_back(needed.children[i]);
    } else if (std::optional<Type> member = common_type(common.children[at], needed.children[i])) {
      common.children[at] = std::move(*member);
    }
  }
  return common;
}

}  // namespace

std::optional<Type> common_type(const Type& present, const Type& needed) {
  if (present.kind == TypeKind::kUnknown) return needed;
  if (needed.kind == TypeKind::kUnknown || present.kind == TypeKind::kJson || present.kind == TypeKind::kOther) return present;
  if (present.kind == TypeKind::kString) {
    const bool is_limited = needed.kind == TypeKind::kString && needed.precision != 0 && present.precision != 0;
    return Type{.kind = TypeKind::kString, .precision = is_limited ? std::max(present.precision, needed.precision) : 0};
  }
  if (is_number_kind(present.kind) && is_number_kind(needed.kind)) return common_number(present, needed);
  if (present.kind != needed.kind) return std::nullopt;
  if (is_time_kind(present.kind)) return needed.scale > present.scale ? needed : present;
  if (present.kind == TypeKind::kStruct) return common_struct(present, needed);
  Type common = present;
  for (std::size_t i = 0; i < std::min(present.children.size(), needed.children.size()); ++i) {
    std::optional<Type> child = common_type(present.children[i], needed.children[i]);
    if (!child) return std::nullopt;
    common.children[i] = std::move(*child);
  }
  return common;
}

}  // namespace sluice::values
