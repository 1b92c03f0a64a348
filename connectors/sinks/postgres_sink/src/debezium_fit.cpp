// SPDX-License-Identifier: Apache-2.0
#include "debezium_fit.hpp"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include <sluice/values/numbers.hpp>

namespace sluice::postgres {
namespace {

int number_after(std::string_view text, std::string_view marks, int fallback) {
  const std::size_t mark = text.find_first_of(marks);
  if (mark != std::string_view::npos) std::from_chars(text.data() + mark + 1, text.data() + text.size(), fallback);
  return fallback;
}

// Java can print more digits of a float than it needs, so the number may be any spelling of the stored value.
template <typename Float>
bool rounds_to(std::string_view text, const values::Number& number) {
  Float value = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc()) return false;  // the server rejects it
  const auto differs = [&](const std::string& stored) {
    return !values::split_number(stored).value_or(values::Number()).has_same_magnitude(number);
  };
  return differs(fmt::format("{}", value)) && differs(fmt::format("{:.{}e}", static_cast<double>(value), number.count - 1));
}

// JsonDocument bounds the depth of the recursion.
bool rounds_value(std::string_view type, JsonValue value) {
  constexpr int kSecondDigitsMax = 6;
  if (type.ends_with("[]")) type.remove_suffix(2);
  if (value.kind() == JsonKind::kArray) {
    bool rounds = false;
    for (const JsonValue item : value) rounds = rounds || rounds_value(type, item);
    return rounds;
  }
  const std::string_view text = value.text();
  if (type.starts_with("time") || type.starts_with("interval"))
    return sql::fraction_digits(text) > number_after(type, "(", kSecondDigitsMax);
  if (type == "date") return text.find_first_of("123456789", text.find('T')) != std::string_view::npos;
  return rounds_number(type, text);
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

bool rounds_number(std::string_view type, std::string_view text) {
  constexpr int kMoneyDigits = 2;
  const bool is_numeric = type.starts_with("numeric(");
  if (!is_numeric && type != "real" && type != "double precision" && type != "money") return false;
  const auto number = values::split_number(text, values::NumberSyntax::kSql);
  if (!number || number->count == 0) return false;
  if (is_numeric) return number->scale() > number_after(type, ",", 0);
  if (type == "money") return number->scale() > kMoneyDigits;
  return type == "real" ? rounds_to<float>(text, *number) : rounds_to<double>(text, *number);
}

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
      } else if (!allow_rounding && rounds_value(column->base_type, field.value)) {
        throw ConnectorError("postgres.setup",
                             fmt::format("column {} of table {} is {}, which would round a value of the source", column->quoted,
                                         table.sql_name(), column->type),
                             {.hint = "Give the column the source's type, or set `allow_rounding = true`."});
      }
    }
  }
}

}  // namespace sluice::postgres
