// SPDX-License-Identifier: Apache-2.0
#include "debezium_fit.hpp"

#include <algorithm>
#include <charconv>
#include <limits>

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

int number_after(std::string_view text, std::string_view marks, int fallback) {
  const std::size_t mark = text.find_first_of(marks);
  if (mark != std::string_view::npos) std::from_chars(text.data() + mark + 1, text.data() + text.size(), fallback);
  return fallback;
}

// Without trailing zeros.
std::int64_t fraction_digits(std::string_view text) {
  const std::size_t point = text.find('.');
  if (point == std::string_view::npos) return 0;
  return static_cast<std::int64_t>(text.substr(point, text.find_first_not_of("0123456789", point + 1) - point).find_last_not_of('0'));
}

std::int64_t significant_digits(std::string_view number) {
  number = number.substr(0, number.find_first_of("eE"));
  const std::size_t first = number.find_first_of("123456789");
  if (first == std::string_view::npos) return 0;
  number = number.substr(first, number.find_last_of("123456789") + 1 - first);
  return std::ssize(number) - std::ranges::count(number, '.');
}

bool rounds_value(std::string_view type, std::string_view text) {
  constexpr int kSecondDigitsMax = 6;
  if (type.starts_with("numeric(")) return fraction_digits(text) - number_after(text, "eE", 0) > std::max(number_after(type, ",", 0), 0);
  if (type.starts_with("time") || type.starts_with("interval")) return fraction_digits(text) > number_after(type, "(", kSecondDigitsMax);
  if (type == "real") return significant_digits(text) > std::numeric_limits<float>::max_digits10;
  // Java can print one digit more than a double needs.
  if (type == "double precision") return significant_digits(text) > std::numeric_limits<double>::max_digits10 + 1;
  return type == "date" && text.find_first_of("123456789", text.find('T')) != std::string_view::npos;
}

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

void fit_debezium_values(const TargetTable& table, bool allow_rounding, RowChange& change, std::deque<std::string>& texts) {
  texts.clear();
  for (auto* const fields : {&change.values, &change.match}) {
    for (Field& field : *fields) {
      const Column* const column = table.column(field.name);
      if (column == nullptr || column->generated) continue;
      // Debezium writes bit(1) as a boolean, and hstore as JSON.
      if (const auto flag = field.value.as_bool(); flag && column->type.starts_with("bit")) {
        field = {.name = field.name, .bytes = *flag ? "1" : "0"};
      } else if (field.value.kind() == JsonKind::kObject && column->type.ends_with("hstore")) {
        field = {.name = field.name, .bytes = texts.emplace_back(hstore_text(field.value))};
      } else if (!allow_rounding && rounds_value(column->type, field.value.text())) {
        throw ConnectorError("postgres.setup",
                             fmt::format("column {} of table {} is {}, which would round a value of the source", column->quoted,
                                         table.sql_name(), column->type),
                             {.hint = "Give the column the source's type, or set `allow_rounding = true`."});
      }
    }
  }
}

}  // namespace sluice::postgres
