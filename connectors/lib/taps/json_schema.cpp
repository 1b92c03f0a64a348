// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/json_schema.hpp"

#include <algorithm>
#include <charconv>

#include <sluice/change/columns_header.hpp>

#include "connectors/lib/taps/json_text.hpp"

namespace sluice::taps {
namespace {

constexpr int kWideDecimalDigits = 38;
constexpr int kStepDigitsMax = 18;  // a smaller step stands for a number without a fixed scale
constexpr int kMicroseconds = 6;

Type string_schema_type(JsonValue schema, bool has_times) {
  const std::string_view format = schema["format"].text();
  const std::string_view refined = schema["airbyte_type"].text();
  if (refined == "timestamp_without_timezone") return {.kind = TypeKind::kTimestamp, .scale = kMicroseconds};
  if (format == "date-time") return {.kind = TypeKind::kTimestampTz, .scale = kMicroseconds};
  if (format == "date") return {.kind = TypeKind::kDate};
  if (refined == "time_without_timezone" || (has_times && format == "time" && refined.empty()))
    return {.kind = TypeKind::kTime, .scale = kMicroseconds};
  if (format == "uuid") return {.kind = TypeKind::kUuid};
  return {.kind = schema["contentEncoding"].text() == "base64" ? TypeKind::kBinary : TypeKind::kString};
}

Type integer_schema_type(JsonValue schema) {
  const auto is_wide = [](JsonValue bound) { return bound.kind() == JsonKind::kNumber && !bound.as_int64(); };
  if (is_wide(schema["minimum"]) || is_wide(schema["maximum"]) || schema["airbyte_type"].text() == "big_integer")
    return {.kind = TypeKind::kDecimal, .precision = kWideDecimalDigits};
  return {.kind = TypeKind::kInt64};
}

Type number_schema_type(JsonValue schema) {
  if (schema["airbyte_type"].text().ends_with("integer")) return integer_schema_type(schema);
  const std::string_view text = schema["multipleOf"].text();
  double step = 0;
  std::from_chars(text.data(), text.data() + text.size(), step);
  double power = 1;
  for (int scale = 0; scale <= kStepDigitsMax; ++scale, power *= 10) {
    if (step == 1 / power) return {.kind = TypeKind::kDecimal, .precision = kWideDecimalDigits, .scale = scale};
  }
  return {.kind = TypeKind::kDecimal};
}

// JsonDocument bounds the depth of the recursion.
Type named_schema_type(std::string_view name, JsonValue schema, bool has_times) {
  if (name == "string") return string_schema_type(schema, has_times);
  if (name == "integer") return integer_schema_type(schema);
  if (name == "number") return number_schema_type(schema);
  if (name == "boolean") return {.kind = TypeKind::kBool};
  if (name == "array") {
    Type element = type_of_json_schema(schema["items"], has_times);
    if (element.kind == TypeKind::kUnknown) return {.kind = TypeKind::kJson};
    return {.kind = TypeKind::kList, .children = {std::move(element)}};
  }
  if (name != "object") return {};
  Type object{.kind = TypeKind::kStruct};
  if (schema["properties"].kind() != JsonKind::kObject) return {.kind = TypeKind::kJson};
  for (const JsonValue property : schema["properties"]) {
    object.names.emplace_back(property.key());
    object.children.push_back(type_of_json_schema(property, has_times));
  }
  return object.children.empty() ? Type{.kind = TypeKind::kJson} : object;
}

// The type that holds the values of both.
Type common_type(const Type& a, const Type& b) {
  const auto is_number = [](const Type& type) { return type.kind == TypeKind::kInt64 || type.kind == TypeKind::kDecimal; };
  const auto is_text = [](const Type& type) {
    return type.kind >= TypeKind::kString && type.kind < TypeKind::kList && type.kind != TypeKind::kJson;
  };
  if (a == b) return a;
  if (is_number(a) && is_number(b)) return {.kind = TypeKind::kDecimal};
  return {.kind = is_text(a) && is_text(b) ? TypeKind::kString : TypeKind::kUnknown};
}

void mark_required(std::vector<TableColumn>& columns, JsonValue schema, const KeyFields& key) {
  for (const std::string& name : strings_of(schema["required"])) {
    // A tap may still send a null there, and some sinks cannot relax a key column.
    if (key.size() > 1 && std::ranges::count(key, std::vector{name}) > 0) continue;
    const std::vector<std::string> types = strings_of(schema["properties"][name]["type"]);
    const auto column = std::ranges::find(columns, name, &TableColumn::name);
    if (column != columns.end()) column->not_null = !types.empty() && std::ranges::count(types, "null") == 0;
  }
}

}  // namespace

Type type_of_json_schema(JsonValue schema, bool has_times) {
  std::vector<Type> choices;
  std::vector<std::string> names = strings_of(schema["type"]);
  std::ranges::sort(names);
  names.erase(std::ranges::unique(names).begin(), names.end());
  for (const std::string& name : names) {
    if (name != "null") choices.push_back(named_schema_type(name, schema, has_times));
  }
  for (const JsonValue branch : names.empty() ? schema[schema["anyOf"].exists() ? "anyOf" : "oneOf"] : JsonValue()) {
    if (strings_of(branch["type"]) != std::vector<std::string>{"null"}) choices.push_back(type_of_json_schema(branch, has_times));
  }
  Type type = choices.empty() ? Type() : choices.front();
  for (const Type& choice : choices) type = common_type(type, choice);
  return type;
}

void describe_feed(Feed& feed, JsonValue schema, const TapSettings& settings) {
  const bool full_schema = settings.full_schema;
  // Only a change event is converted. A row keeps a time's offset, which a sink's time column cannot read.
  const bool has_times = full_schema && settings.records == Records::kChanges;
  const KeyFields& key = feed.key;
  TableSchema table = table_of(named_schema_type("object", schema, has_times));
  table.name = feed.name();
  std::erase_if(table.columns, [&](const TableColumn& column) { return feed.excluded.contains(column.name); });
  if (full_schema && !feed.omits_unchanged) mark_required(table.columns, schema, key);
  feed.columns = table.columns;
  ++feed.revision;
  // A nested key field is no column.
  if (std::ranges::all_of(key, [](const auto& path) { return path.size() == 1; })) {
    for (const std::vector<std::string>& path : key) {
      if (table.find(path.front()) == nullptr) table.columns.push_back({.name = path.front()});
      TableColumn& column = *std::ranges::find(table.columns, path.front(), &TableColumn::name);
      column.key = true;
      if (full_schema) column.key_position = cdc::key_position(key, path);
    }
  }
  std::erase_if(table.columns, [](const TableColumn& column) { return column.type.kind == TypeKind::kUnknown && !column.key; });
  feed.table_schema = table.columns.empty() ? "" : format_table_schema(table);
}

}  // namespace sluice::taps
