// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>

#include "connectors/lib/parquet/schema.hpp"

namespace sluice::parquet {

[[nodiscard]] inline bool is_original(const Column& column) {
  return column.name.starts_with(values::kOriginalPrefix);
}

using TypesByPath = std::map<std::string, Type>;

// How a file stores a schema, so that it fits the other files of its directory.
struct FileLayout {
  bool allows_null_type = false;
  std::set<std::string> omitted{};  // top-level columns that directory names hold
  TypesByPath known_types{};        // in the other files; a column with only nulls gets this type instead of a string
  bool omits_originals = false;
  bool omits_nulls = false;  // a struct's member that has only nulls, unless its type is known

  [[nodiscard]] bool omits(const Schema& schema, ColumnId id) const {
    const Column& column = schema[id];
    if (omits_originals && is_original(column)) return true;
    const bool is_untyped_member = column.type == TypeKind::kUnknown && schema[column.parent].type == TypeKind::kStruct;
    if (omits_nulls && is_untyped_member && !known_types.contains(schema.path(id))) return true;
    return id != kRoot && column.parent == kRoot && omitted.contains(column.name);
  }
  // Only the kind and the scale.
  [[nodiscard]] Type type_of(const Schema& schema, ColumnId id) const {
    if (schema[id].type != TypeKind::kUnknown || allows_null_type) return {.kind = schema[id].type, .scale = schema[id].scale};
    const auto found = known_types.find(schema.path(id));
    return found == known_types.end() ? Type{.kind = TypeKind::kString} : Type{.kind = found->second.kind, .scale = found->second.scale};
  }
};

}  // namespace sluice::parquet
