// SPDX-License-Identifier: Apache-2.0
#include "binlog/column.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

namespace sluice::mysql_cdc {
namespace {

constexpr auto kTypeNames = std::to_array<std::string_view>(
    {"integer", "decimal",   "float", "double", "bit", "year", "date",     "time",   "datetime", "timestamp", "char",  "varchar", "text",
     "binary",  "varbinary", "blob",  "enum",   "set", "json", "geometry", "vector", "uuid",     "inet4",     "inet6", "unknown"});
constexpr auto kIntegersByBytes = std::to_array<std::string_view>({"", "tinyint", "smallint", "mediumint", "int", "", "", "", "bigint"});

}  // namespace

std::string TableName::sql() const {
  return sql::quote(database, '`') + '.' + sql::quote(table, '`');
}

std::string Column::type_name() const {
  if (type == Type::kInteger) return std::string(kIntegersByBytes.at(length)) + (is_unsigned ? " unsigned" : "");
  if (type == Type::kDecimal) return fmt::format("decimal({},{})", length, scale);
  const std::string_view base = kTypeNames.at(static_cast<std::size_t>(type));
  return length == 0 || type >= Type::kUuid ? std::string(base) : fmt::format("{}({})", base, length);
}

Column column_of_type(std::string_view base) {
  if (base.empty()) return {};
  if (const auto* const integer = std::ranges::find(kIntegersByBytes, base == "integer" ? "int" : base);
      integer != kIntegersByBytes.end()) {
    return {.type = Type::kInteger, .length = static_cast<std::uint32_t>(integer - kIntegersByBytes.begin())};
  }
  if (base.ends_with("text") || base.ends_with("blob")) base.remove_prefix(base.size() - 4);
  const auto type = static_cast<Type>(std::find(kTypeNames.begin(), kTypeNames.end() - 1, base) - kTypeNames.begin());
  return {.type = type, .length = type == Type::kInet4 ? 4U : type == Type::kUuid || type == Type::kInet6 ? 16U : 0U};
}

const Column* find_column(const Columns& columns, std::string_view name) {
  const auto found = std::ranges::find_if(
      columns, [&](const Column& column) { return std::ranges::equal(column.name, name, {}, sql::ascii_lower, sql::ascii_lower); });
  return found == columns.end() ? nullptr : &*found;
}

std::vector<std::size_t> key_of(const Columns& columns) {
  std::vector<std::size_t> key;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    if (columns[i].key_position != 0) key.push_back(i);
  }
  std::ranges::sort(key, {}, [&](std::size_t i) { return columns[i].key_position; });
  return key;
}

}  // namespace sluice::mysql_cdc
