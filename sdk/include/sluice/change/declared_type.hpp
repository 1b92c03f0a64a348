// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string_view>

#include <sluice/change/table.hpp>
#include <sluice/values/inference.hpp>

namespace sluice {

inline constexpr const char* kInferTypesDescription =
    "For a field that the source does not describe: a string in ISO 8601 is a time, and a null creates no column.";

// The type that a description gives a field, or null. The search starts at `position`, because fields usually have the columns' order.
[[nodiscard]] const Type* declared_type(const TableSchema* declared, std::string_view field, std::size_t position = 0);

// True for the description of a database's or a tap's table. A job derives `upsert` for those, so one without a key may be appended to.
// For a file or a transform's fields, only the user can have asked for an upsert.
[[nodiscard]] inline bool is_source_table(const TableSchema& table) {
  return table.has_database_text || !table.name.empty();
}

}  // namespace sluice
