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

// Gives each field of a row its declared type, or else the inferred one. One thread at a time.
class RowDescriber {
 public:
  explicit RowDescriber(const values::Inference& rule) : rule_(rule) {}

  // kUnknown means that the field creates no column. `declared` comes from TableSchemaReader, and may be null.
  [[nodiscard]] Type type_of(const TableSchema* declared, std::string_view name, JsonValue value, std::size_t position = 0) const;
  // The declared columns, followed by the row's other fields. The result is valid until the next call, and as long as `declared`.
  [[nodiscard]] const TableSchema& describe(const TableSchema* declared, JsonValue row);
  [[nodiscard]] const values::Inference& rule() const { return rule_; }

 private:
  const values::Inference rule_;
  TableSchema row_;
};

}  // namespace sluice
