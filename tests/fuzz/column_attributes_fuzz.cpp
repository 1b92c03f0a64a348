// SPDX-License-Identifier: Apache-2.0
// Any text can be read as a table's definition. A column's comment is kept whole, and does not affect the next column.
#include <cstdint>
#include <cstdlib>
#include <tuple>

#include "connectors/sinks/mysql_sink/src/column_attributes.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using sluice::mysql_sink::ColumnAttributes;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  std::string comment = " COMMENT '";
  for (const char c : input) comment.append(c == '\'' || c == '\\' ? 2 : 1, c);
  comment += '\'';
  const std::string table = "CREATE TABLE `t` (\n  `a` int" + comment + ",\n  `b` int INVISIBLE\n)";
  for (const char* const type : {"bigint unsigned", "longtext", "datetime(6)"}) {
    const ColumnAttributes::Change change{.name = "`c`", .type = sluice::mysql::ColumnType::parse(type)};
    std::ignore = ColumnAttributes::read(input, 1 + (size % 2), change);
    if (ColumnAttributes::read(table, 1, change).others != comment) std::abort();
    if (ColumnAttributes::read(table, 2, change).others != " INVISIBLE") std::abort();
  }
  return 0;
}
