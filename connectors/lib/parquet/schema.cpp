// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/schema.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>

namespace sluice::parquet {
namespace {

constexpr int kMicrosecondDigits = 6;
constexpr int kUnboundedScale = 18;
// Query engines add the scales of two factors, so with 18 a product overflows at 100.
constexpr int kNarrowScale = 9;

// Gives up fraction digits for whole ones, but only those after the 18th.
Type widest_decimal(const Type& type, bool is_narrow) {
  const int scale = std::min(type.scale, std::max(kUnboundedScale, kDecimalDigitsMax - (type.precision - type.scale)));
  const int open_scale = is_narrow ? kNarrowScale : kUnboundedScale;
  return {.kind = TypeKind::kDecimal, .precision = kDecimalDigitsMax, .scale = type.precision == 0 ? open_scale : scale};
}

}  // namespace

values::Storage storage_of(const Column& column) {
  return {.kind = column.type,
          .precision = column.precision,
          .scale = column.scale,
          .count_digits = column.has_unit ? column.scale : -1,
          .notation = column.notation};
}

Type stored_type(const Type& type, bool has_database_text, TypeSettings settings) {
  using enum TypeKind;
  Type stored = type;
  for (Type& child : stored.children) child = stored_type(child, has_database_text, settings);
  switch (type.kind) {
    case kInt16:
      return {.kind = kInt32, .notation = type.notation};
    case kDecimal:
      if (settings.native_types && (type.precision == 0 || type.precision > kDecimalDigitsMax))
        return widest_decimal(type, settings.narrow_numbers);
      if (type.precision == 0 && !has_database_text) return {.kind = kDouble};
      return type.precision < 1 || type.precision > kDecimalDigitsMax ? Type{.kind = kString} : stored;
    case kOther:
    case kString:
    case kUuid:
      return {.kind = kString};
    case kTime:
    case kTimestamp:
    case kTimestampTz:
      if (!type.accepts_count) stored.scale = type.scale > 6 ? 9 : 6;
      stored.accepts_count = type.accepts_count || type.scale > 6;
      return stored;
    case kMap:
      return type.children.front().kind == kString ? stored : Type{.kind = kJson};
    default:
      return stored;
  }
}

ColumnId Schema::member(ColumnId parent, std::string_view name) {
  if (const auto found = columns_[parent].members.find(name); found != columns_[parent].members.end()) return found->second;
  const auto id = static_cast<ColumnId>(columns_.size());
  columns_.push_back({.name = std::string(name), .parent = parent});
  columns_[parent].children.push_back(id);
  columns_[parent].members.emplace(columns_.back().name, id);
  return id;
}

void Schema::set_type(ColumnId id, TypeKind type, Origin origin) {
  columns_[id].type = type;
  columns_[id].origin = origin;
  if (type == TypeKind::kList) member(id, "element");
  if (type != TypeKind::kMap) return;
  set_type(member(id, "key"), TypeKind::kString, origin);
  member(id, "value");
}

void Schema::declare(ColumnId id, const Type& type, Origin origin) {
  unsigned depth = 0;
  for (ColumnId at = id; at != kRoot; at = columns_[at].parent) ++depth;
  if (depth > kDepthMax) throw std::invalid_argument("expected fewer levels of nesting");
  if (columns_[id].type == TypeKind::kUnknown && type.kind != TypeKind::kUnknown) {
    set_type(id, type.kind, origin);
    columns_[id].precision = type.precision;
    columns_[id].scale = type.scale;
    columns_[id].has_unit = type.accepts_count;
    columns_[id].is_guess = type.is_guess;
    columns_[id].notation = type.notation;
  }
  // Each partition stores the inferred types at its own time, so the later type can come second.
  const bool is_later = origin == Origin::kInferred && !type.is_guess && (type.kind == TypeKind::kInt64 || type.kind == TypeKind::kDouble);
  if (columns_[id].is_guess && is_later) settle(id, type.kind);
  if (origin == Origin::kInferred && columns_[id].widens_to_timestamp() && is_timestamp(type.kind)) settle(id, type.kind);
  if (columns_[id].type != type.kind || type.kind < TypeKind::kList) return;
  if (type.kind != TypeKind::kStruct) return declare(columns_[id].children.back(), type.children.back(), origin);
  for (std::size_t i = 0; i < type.children.size(); ++i) declare(member(id, type.names[i]), type.children[i], origin);
}

void Schema::declare(ColumnId id, std::string_view text, Origin origin) {
  const Type type = parse_type(text);
  if (const Type stored = stored_type(type, /*has_database_text=*/true); stored != type)
    throw std::invalid_argument(
        fmt::format("a Parquet column cannot have the type {:.100}{}", format_type(type),
                    type.kind == TypeKind::kDecimal ? ", because the precision must be a number from 1 to 38" : ""));
  declare(id, type, origin);
}

void Schema::settle(ColumnId id, TypeKind type) {
  columns_[id].type = type;
  columns_[id].is_guess = false;
  if (is_timestamp(type)) columns_[id].scale = kMicrosecondDigits;
}

void Schema::list_absent_members(std::string_view name) {
  std::string unused(name);
  while (columns_[kRoot].members.contains(unused)) unused += '_';
  absent_list_ = member(kRoot, unused);
  declare(absent_list_, "list<string>", Origin::kDeclared);
}

Type Schema::type_at(ColumnId id) const {
  const Column& column = columns_[id];
  Type type{.kind = column.type, .scale = column.scale, .accepts_count = column.has_unit, .is_guess = column.is_guess};
  if (column.type == TypeKind::kDecimal) type.precision = column.precision;
  for (const ColumnId child : column.children) {
    type.children.push_back(type_at(child));
    if (column.type == TypeKind::kStruct) type.names.push_back(columns_[child].name);
  }
  if (column.type == TypeKind::kMap) type.children.front() = {.kind = TypeKind::kString};
  return type;
}

std::string Schema::describe(ColumnId id) const {
  return format_type(type_at(id));
}

std::string Schema::path(ColumnId id) const {
  const Column& column = columns_[id];
  if (column.parent == kRoot) return column.name;
  return path(column.parent) + (columns_[column.parent].type == TypeKind::kStruct ? '.' + column.name : "[]");
}

bool Schema::stores_like(const Schema& other) const {
  return std::ranges::equal(columns_, other.columns_, {}, &Column::type, &Column::type);
}

}  // namespace sluice::parquet
