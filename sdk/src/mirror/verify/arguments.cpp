// SPDX-License-Identifier: Apache-2.0
#include <sluice/compare/arguments.hpp>

#include <fmt/format.h>

#include <sluice/outcome.hpp>

namespace sluice::compare {

void reject_request(std::string reason) {
  throw RecordError("mirror.compare", std::move(reason));
}

std::string text_argument(JsonValue value, std::string_view name) {
  if (value.kind() != JsonKind::kString) reject_request(fmt::format("`{}` needs a string", name));
  return std::string(value.text());
}

std::vector<std::string> texts_argument(JsonValue value, std::string_view name) {
  if (value.exists() && value.kind() != JsonKind::kArray) reject_request(fmt::format("`{}` needs an array of strings", name));
  std::vector<std::string> texts;
  for (const JsonValue item : value) texts.push_back(text_argument(item, name));
  return texts;
}

std::vector<Column> columns_argument(JsonValue value) {
  if (value.kind() != JsonKind::kArray) reject_request("`columns` needs an array");
  std::vector<Column> columns;
  for (const JsonValue column : value) {
    const std::optional<Form> form = parse_form(column["form"].text());
    if (!form) reject_request(fmt::format("a column has the unknown form `{}`", column["form"].text()));
    columns.push_back({.name = text_argument(column["name"], "name"),
                       .form = *form,
                       .type = std::string(column["type"].text()),
                       .key = column["key"].as_bool().value_or(false),
                       .replaces_nul = column["replaces_nul"].as_bool().value_or(false)});
  }
  return columns;
}

std::vector<std::string> key_names(const std::vector<Column>& columns) {
  std::vector<std::string> names;
  for (const Column& column : columns) {
    if (column.key) names.push_back(column.name);
  }
  return names;
}

std::vector<Column> select_columns(Table& table, JsonValue arguments) {
  std::vector<Column> columns = columns_argument(arguments["columns"]);
  for (const Column& column : columns) {
    if (!table.column_for(column)) reject_request(fmt::format("table {} has no mirrored column {}", table.name(), column.name));
  }
  const std::vector<std::string> key = key_names(columns);
  const std::optional<KeyIndex> index = key.empty() ? KeyIndex{} : table.find_index(key);
  if (!index) reject_request(fmt::format("table {} has no unique index on ({})", table.name(), fmt::join(key, ", ")));
  table.select(columns, *index);
  return columns;
}

}  // namespace sluice::compare
