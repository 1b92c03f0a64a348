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
};

// The start of a table map event.
struct TableMapHeader {
  std::uint64_t id = 0;
  std::string_view database;
  std::string_view table;
  std::string_view definition;

  [[nodiscard]] static TableMapHeader parse(std::string_view body);
};

// A table as it was when the following rows were written.
struct TableMap {
  Columns columns;
  std::vector<Encoding> encodings;  // parallel to `columns`

  // Throws Undecodable, also if the event lacks the metadata of binlog_row_metadata = FULL.
  [[nodiscard]] static TableMap parse(std::string_view definition, bool is_mariadb, const CharsetLookup& charsets);
};

}  // namespace sluice::mysql_cdc
