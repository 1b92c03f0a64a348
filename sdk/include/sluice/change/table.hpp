// SPDX-License-Identifier: Apache-2.0
// The description of a table that travels with its records, and its text form.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/headers.hpp>
#include <sluice/change/type.hpp>

namespace sluice {

struct TableColumn {
  std::string name = {};
  Type type = {};
  bool key = false;
  bool not_null = false;  // the source forbade nulls when it described the table; a later row may have one
  int key_position = 0;   // in the key, from 1; 0 if the key has the order of the columns

  bool operator==(const TableColumn&) const = default;
};

// The names of the key's columns, in the key's order.
[[nodiscard]] std::vector<std::string> key_names(const std::vector<TableColumn>& columns);

// A record may have fields that are not listed, and lack some that are.
struct TableSchema {
  std::string name = {};  // empty if the source has none
  std::vector<TableColumn> columns = {};
  bool has_database_text = false;  // the values are written as by a database source. The text form does not carry this.

  // Null if there is no such column.
  [[nodiscard]] const TableColumn* find(std::string_view column) const;
  bool operator==(const TableSchema&) const = default;
};

// The type of a column that the header cdc::kColumnsHeader lists with these four values. The last two may be empty.
[[nodiscard]] Type type_of_column(std::string_view type, std::string_view modifier, std::string_view base_type,
                                  std::string_view base_modifier);
// A table whose columns are the members of a struct. It has none for another type.
[[nodiscard]] TableSchema table_of(Type row);

inline constexpr std::size_t kTableSchemaBytesMax = 32 << 10;

// The value of the header cdc::kTableSchemaHeader, which a source adds to each row. The result can always be parsed, and has at most
// kTableSchemaBytesMax bytes: if necessary, nested types become `json`, and then the last columns are left out.
[[nodiscard]] std::string format_table_schema(const TableSchema& table);
// Also reads the value of cdc::kTypesHeader. Throws std::invalid_argument.
[[nodiscard]] TableSchema parse_table_schema(std::string_view text);

}  // namespace sluice
