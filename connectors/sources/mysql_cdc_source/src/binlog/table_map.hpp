// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>
#include <vector>

#include "binlog/charset.hpp"
#include "binlog/column.hpp"

namespace sluice::mysql_cdc {

// How a column's values are stored in a row.
struct Encoding {
  std::uint32_t width = 0;  // the bytes of a string's length, or of an ENUM or SET
  bool compressed = false;
  Charset* charset = nullptr;
  std::function<std::string(std::size_t index)> label = {};  // set if Column::labels may be inexact
};

// The start of a table map event.
struct TableMapHeader {
  std::uint64_t id = 0;
  std::string_view database;
  std::string_view table;
  std::string_view definition;

  [[nodiscard]] static TableMapHeader parse(std::string_view body);
};

// What a table map may omit about a column.
struct KnownColumn {
  Column column = {.is_unnamed = true};
  Charset* charset = nullptr;  // of its values, if it is a string
};
// Returns a table's columns for a map that has `count`. Throws Undecodable if they are uncertain.
using ColumnLookup = std::function<std::vector<KnownColumn>(std::size_t count)>;

// A table as it was when the following rows were written.
struct TableMap {
  Columns columns;
  std::vector<Encoding> encodings;  // parallel to `columns`

  // Whether it was written with binlog_row_metadata = FULL. Throws Undecodable.
  [[nodiscard]] static bool has_names(std::string_view definition);
  // Without binlog_row_metadata = FULL, `known` completes the map. Throws Undecodable, also if its columns do not fit.
  [[nodiscard]] static TableMap parse(std::string_view definition, bool is_mariadb, const CharsetLookup& charsets,
                                      const ColumnLookup& known = {});
};

}  // namespace sluice::mysql_cdc
