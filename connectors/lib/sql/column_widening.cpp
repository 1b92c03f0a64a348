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

mirror::PlanPolicy load_policy(const SinkSettings& settings, const TableSchema* described) {
  // A file's description comes from its values, but a database declares its types. A key has no other way to keep the row.
  const auto widen = [described, &settings](const mirror::PlanColumn& found, const mirror::PlanColumn& wanted) {
    std::optional<Type> type = values::common_type(found.type, wanted.type);
    const auto [low, high] = std::minmax(found.type.kind, wanted.type.kind);
    // A date is a midnight, and a time without a zone is in UTC.
    if (!type && settings.native_types && !found.key && values::is_time_kind(low) && low != TypeKind::kTime && values::is_time_kind(high) &&
        high != TypeKind::kTime)
      type = Type{.kind = high, .scale = std::max(found.type.scale, wanted.type.scale)};
    const TableColumn* const declared = type || described == nullptr ? nullptr : described->find(wanted.name);
    // The server's text for stored bytes is not base64, so later records would miss their rows.
    const Type& item = found.type.kind == TypeKind::kList ? found.type.children.at(0) : found.type;
    const bool key_needs_text = found.key && item.kind != TypeKind::kBinary;
    if (declared != nullptr && declared->type == wanted.type && (described->has_database_text || key_needs_text))
      type = Type{.kind = TypeKind::kString};
    return type;
  };
  return {.may_add = settings.may_add_column(), .widens_to_text = !settings.native_types, .widen = widen};
}

std::vector<std::string> described_key(const SinkSettings& settings, const TableSchema& described) {
  if (settings.native_types) return sluice::key_names(described.columns);
  std::vector<std::string> key;
  for (const TableColumn& column : described.columns) {
    if (column.key) key.push_back(column.name);
  }
  return key;
}

Type with_microseconds(Type type) {
  constexpr int kMicrosecondDigits = 6;
  if (values::is_time_kind(type.kind)) type.scale = std::min(type.scale, kMicrosecondDigits);
  for (Type& child : type.children) child = with_microseconds(child);
  return type;
}

}  // namespace sluice::sql
