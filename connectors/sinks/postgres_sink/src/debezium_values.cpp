// SPDX-License-Identifier: Apache-2.0
#include "debezium_values.hpp"

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

std::string hstore_text(JsonValue pairs) {
  const auto quoted = [](std::string_view text) {
    std::string out = "\"";
    for (const char c : text) out.append(c == '"' || c == '\\' ? "\\" : "").push_back(c);
    return out + '"';
  };
  std::string text;
  for (const JsonValue pair : pairs)
    append_item(text, fmt::format("{}=>{}", quoted(pair.key()), pair.is_null() ? "NULL" : quoted(pair.text())));
  return text;
}

}  // namespace

void convert_debezium_values(const TargetTable& table, RowChange& change, std::deque<std::string>& texts) {
  texts.clear();
  for (auto* const fields : {&change.values, &change.match}) {
    for (Field& field : *fields) {
      const Column* const column = table.column(field.name);
      if (column == nullptr || column->generated) continue;
      if (const auto flag = field.value.as_bool(); flag && column->type.starts_with("bit")) {
        field = {.name = field.name, .bytes = *flag ? "1" : "0"};
      } else if (field.value.kind() == JsonKind::kObject && column->type.ends_with("hstore")) {
        field = {.name = field.name, .bytes = texts.emplace_back(hstore_text(field.value))};
      }
    }
  }
}

}  // namespace sluice::postgres
