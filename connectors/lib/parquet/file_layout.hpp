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

// How a file stores a schema, so that it fits the other files of its directory.
struct FileLayout {
  bool allows_null_type = false;
  std::set<std::string> omitted{};               // top-level columns that directory names hold
  std::map<std::string, TypeKind> null_types{};  // by path: the type of a column that has only nulls, instead of a string
  bool omits_originals = false;

  [[nodiscard]] bool omits(const Schema& schema, ColumnId id) const {
    if (omits_originals && is_original(schema[id])) return true;
    return id != kRoot && schema[id].parent == kRoot && omitted.contains(schema[id].name);
  }
  [[nodiscard]] TypeKind type_of(const Schema& schema, ColumnId id) const {
    if (schema[id].type != TypeKind::kUnknown || allows_null_type) return schema[id].type;
    const auto found = null_types.find(schema.path(id));
    return found == null_types.end() ? TypeKind::kString : found->second;
  }
};

}  // namespace sluice::parquet
