// SPDX-License-Identifier: Apache-2.0
// The description of a table that travels with its records.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/type.hpp>
#include <sluice/change_event.hpp>

namespace sluice {

struct TableColumn {
  std::string name = {};
  Type type = {};
  bool key = false;

  bool operator==(const TableColumn&) const = default;
};

// A record may have fields that are not listed, and lack some that are.
struct TableSchema {
  std::string name = {};  // empty if the source has none
  std::vector<TableColumn> columns = {};
  bool has_database_text = false;  // the values are written as by a database source. The text form does not carry this.

  // Null if there is no such column.
  [[nodiscard]] const TableColumn* find(std::string_view column) const;
  bool operator==(const TableSchema&) const = default;
};

// The type of a database column.
[[nodiscard]] Type type_of(const ColumnDescription& column);
// A table whose columns are the members of a struct. It has none for another type.
[[nodiscard]] TableSchema table_of(Type row);

inline constexpr std::size_t kTableSchemaBytesMax = 32 << 10;

// The value of the header cdc::kTableSchemaHeader, which a source adds to each row. The result can always be parsed, and has at most
// kTableSchemaBytesMax bytes: if necessary, nested types become `json`, and then the last columns are left out.
[[nodiscard]] std::string format_table_schema(const TableSchema& table);
// Also reads the value of cdc::kTypesHeader. Throws std::invalid_argument.
[[nodiscard]] TableSchema parse_table_schema(std::string_view text);

// Finds the description of a record's table in whichever header it has. It caches them by their bytes. One thread at a time.
class TableSchemaReader {
 public:
  // Returns null if the record has none. The result is valid until the next call. Throws RecordError if the header is invalid.
  [[nodiscard]] const TableSchema* read(const Record& record);

 private:
  std::map<std::string, TableSchema, std::less<>> known_;
  std::size_t known_bytes_ = 0;
};

}  // namespace sluice
