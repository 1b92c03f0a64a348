// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/column_widening.hpp"

#include <algorithm>
#include <stdexcept>

#include <sluice/values/widening.hpp>

namespace sluice::sql {
namespace {

constexpr std::string_view kTypeCommentStart = "Type chosen by Sluice: ";

}  // namespace

bool has_type_comment(TypeKind kind, bool native_types) {
  return kind == TypeKind::kBool || kind == TypeKind::kUuid || values::is_number_kind(kind) || values::is_time_kind(kind) ||
         (native_types && kind == TypeKind::kBinary);
}

std::string type_comment(const Type& type) {
  return std::string(kTypeCommentStart) + format_type(type);
}

std::optional<Type> type_in_comment(std::string_view comment) {
  if (!comment.starts_with(kTypeCommentStart)) return std::nullopt;
  try {
    return parse_type(comment.substr(kTypeCommentStart.size()));
  } catch (const std::invalid_argument&) {
    return std::nullopt;
  }
}

Type with_microseconds(Type type) {
  constexpr int kMicrosecondDigits = 6;
  if (values::is_time_kind(type.kind)) type.scale = std::min(type.scale, kMicrosecondDigits);
  for (Type& child : type.children) child = with_microseconds(child);
  return type;
}

}  // namespace sluice::sql
