// SPDX-License-Identifier: Apache-2.0
#include "bytes_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "sql_text.hpp"

namespace sluice::clickhouse_sink {
namespace {

std::string convert_bytes(const Type& type, const std::string& value, bool to_text) {
  if (!has_bytes(type)) return value;
  if (type.kind == TypeKind::kBinary)
    return to_text ? fmt::format(R"(concat('\\x', lower(hex({}))))", value) : fmt::format("unhex(substring({}, 3))", value);
  if (type.kind == TypeKind::kList) return fmt::format("arrayMap(x -> {}, {})", convert_bytes(type.children[0], "x", to_text), value);
  if (type.kind == TypeKind::kMap)
    return fmt::format("mapApply((k, x) -> (k, {}), {})", convert_bytes(type.children[1], "x", to_text), value);
  std::vector<std::string> members(type.children.size());
  for (std::size_t i = 0; i < members.size(); ++i)
    members[i] = convert_bytes(type.children[i], fmt::format("tupleElement({}, {})", value, i + 1), to_text);
  return fmt::format("tuple({})", fmt::join(members, ", "));
}

}  // namespace

std::string bytes_to_text(const Table& table, const std::string& column) {
  return convert_bytes(table.columns.at(column).stored, quote_identifier(column), /*to_text=*/true);
}

std::string text_to_bytes(const Table& table, const std::string& column) {
  return convert_bytes(table.columns.at(column).stored, quote_identifier(column), /*to_text=*/false);
}

std::string insert_conversion(const Table& table) {
  if (std::ranges::none_of(table.columns, [](const auto& entry) { return has_bytes(entry.second.stored); })) return "";
  std::vector<std::string> names;
  std::vector<std::string> values;
  std::vector<std::string> structure;
  for (const auto& [name, column] : table.columns) {
    if (column.is_computed) continue;
    names.push_back(quote_identifier(name));
    values.push_back(text_to_bytes(table, name));
    structure.push_back(fmt::format("{} {}", names.back(), column.type));
    if (!column.default_expression.empty()) structure.back() += " DEFAULT " + column.default_expression;
  }
  return fmt::format("({}) SELECT {} FROM format(JSONEachRow, {}", fmt::join(names, ", "), fmt::join(values, ", "),
                     quote_literal(fmt::to_string(fmt::join(structure, ", "))));
}

}  // namespace sluice::clickhouse_sink
