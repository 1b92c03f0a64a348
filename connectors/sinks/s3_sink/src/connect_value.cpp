// SPDX-License-Identifier: Apache-2.0
#include "connect_value.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <stdexcept>

#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

#include <sluice/values/numbers.hpp>

namespace sluice::s3 {
namespace {

constexpr std::string_view kConnectStart = R"({"schema":)";
constexpr std::string_view kConnectMiddle = R"(,"payload":)";
constexpr std::array<std::string_view, 4> kConnectIntegers{"int8", "int16", "int32", "int64"};

// The length of the text before the first comma outside strings, objects and arrays.
std::size_t leading_value_size(std::string_view text) {
  std::ptrdiff_t depth = 0;
  bool in_string = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"') in_string = !in_string;
    if (c == '\\') ++at;
    if (in_string) continue;
    if (c == ',' && depth == 0) return at;
    depth += static_cast<int>(c == '{' || c == '[') - static_cast<int>(c == '}' || c == ']');
  }
  return text.size();
}

Type connect_decimal_type(JsonValue parameters) {
  const std::int64_t scale = values::parse_integer(parameters["scale"].text()).value_or(-1);
  const std::int64_t declared = values::parse_integer(parameters["connect.decimal.precision"].text()).value_or(parquet::kDecimalDigitsMax);
  const std::int64_t precision = std::clamp<std::int64_t>(declared, 1, parquet::kDecimalDigitsMax);
  if (scale < 0 || scale > precision) throw std::invalid_argument(fmt::format("a Decimal needs a scale from 0 to {}", precision));
  return {.kind = TypeKind::kDecimal, .precision = static_cast<int>(precision), .scale = static_cast<int>(scale)};
}

Type connect_column_type(JsonValue schema) {
  using enum TypeKind;
  static const std::map<std::string_view, TypeKind> kScalars{{"int8", kInt32},   {"int16", kInt32},   {"int32", kInt32},
                                                             {"int64", kInt64},  {"float", kFloat},   {"double", kDouble},
                                                             {"boolean", kBool}, {"string", kString}, {"bytes", kBinary}};
  const std::string_view name = schema["name"].text();
  if (name == "org.apache.kafka.connect.data.Decimal") return connect_decimal_type(schema["parameters"]);
  if (name == "org.apache.kafka.connect.data.Date") return {.kind = kDate};
  if (name == "org.apache.kafka.connect.data.Time") return {.kind = kTime, .scale = 3, .accepts_count = true};
  if (name == "org.apache.kafka.connect.data.Timestamp") return {.kind = kTimestampTz, .scale = 3, .accepts_count = true};
  const std::string_view type = schema["type"].text();
  if (const auto found = kScalars.find(type); found != kScalars.end()) return {.kind = found->second};
  Type nested{.kind = type == "array" ? kList : kStruct};
  if (type == "array") {
    nested.children.push_back(connect_column_type(schema["items"]));
  } else if (type == "map") {
    nested.children.push_back(connect_column_type(schema["keys"]));
    nested.children.push_back(connect_column_type(schema["values"]));
    if (nested.children.front().kind == kString) return {.kind = kMap, .children = std::move(nested.children)};
    nested.names = {"key", "value"};
    return {.kind = kList, .children = {std::move(nested)}};
  } else if (type == "struct") {
    for (const JsonValue field : schema["fields"]) {
      if (field["field"].text().find('\0') != std::string_view::npos) throw std::invalid_argument("a field name has a NUL character");
      nested.names.emplace_back(field["field"].text());
      nested.children.push_back(connect_column_type(field));
    }
  } else {
    throw std::invalid_argument(fmt::format("the type \"{:.40}\" is unknown", type));
  }
  return nested;
}

std::map<std::string_view, JsonValue> connect_fields(JsonValue schema) {
  std::map<std::string_view, JsonValue> fields;
  for (const JsonValue field : schema["fields"]) fields.emplace(field["field"].text(), field);
  return fields;
}

bool may_be_absent(JsonValue schema) {
  return schema["optional"].as_bool() == true || schema["default"].exists();
}

bool connect_schema_fits(JsonValue from, JsonValue to) {
  if (!from.exists() || !to.exists()) return from.exists() == to.exists();
  const auto width = [](JsonValue schema) { return std::ranges::find(kConnectIntegers, schema["type"].text()); };
  if (from["type"].text() != to["type"].text() && (width(to) == kConnectIntegers.end() || width(from) > width(to))) return false;
  std::array<std::string, 2> parameters;
  from["parameters"].append_json(parameters.front());
  to["parameters"].append_json(parameters.back());
  if (from["name"].text() != to["name"].text() || parameters.front() != parameters.back()) return false;
  if (from["optional"].as_bool() == true && !may_be_absent(to)) return false;
  const auto fields = connect_fields(from);
  for (const JsonValue field : to["fields"]) {
    const auto found = fields.find(field["field"].text());
    if (found == fields.end() ? !may_be_absent(field) : !connect_schema_fits(found->second, field)) return false;
  }
  return std::ranges::all_of(std::array{"items", "keys", "values"},
                             [&](const char* part) { return connect_schema_fits(from[part], to[part]); });
}

void append_projected(JsonValue value, JsonValue to, JsonWriter& json) {
  if (value.kind() < JsonKind::kArray) {
    json.value(value.kind() <= JsonKind::kNull ? to["default"] : value);
    return;
  }
  const bool is_object = value.kind() == JsonKind::kObject;
  const bool is_struct = to["type"].text() == "struct";
  is_object ? json.begin_object() : json.begin_array();
  for (const JsonValue part : is_struct ? to["fields"] : value) {
    if (is_object) json.key(is_struct ? part["field"].text() : part.key());
    if (is_struct) {
      append_projected(value[part["field"].text()], part, json);
    } else if (is_object || !to["keys"].exists()) {
      append_projected(part, to[is_object ? "values" : "items"], json);
    } else {
      json.begin_array();
      for (int at = 0; const JsonValue half : part) append_projected(half, to[at++ == 0 ? "keys" : "values"], json);
      json.end_array();
    }
  }
  is_object ? json.end_object() : json.end_array();
}

}  // namespace

const parquet::SchemaPtr& ConnectSchema::columns() const {
  if (columns_) return columns_;
  if (root_["type"].text() != "struct") {
    throw RecordError("parquet.not_an_object", "a Parquet row needs the Connect schema of a struct",
                      {.hint = "read the topic with a converter that has schemas"});
  }
  const auto schema = std::make_shared<parquet::Schema>();
  try {
    schema->declare(parquet::kRoot, connect_column_type(root_), parquet::Origin::kConnect);
  } catch (const std::invalid_argument& error) {
    throw RecordError("parquet.invalid_fields", fmt::format("Parquet cannot hold the record's Connect schema: {}", error.what()));
  }
  return columns_ = schema;
}

bool ConnectSchema::fits(const ConnectSchema& target) const {
  return connect_schema_fits(root_, target.root_);
}

std::string ConnectSchema::project(JsonValue value) const {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  append_projected(value, root_, json);
  return out;
}

std::string_view open_connect_document(std::string_view document, ConnectSchemaPtr& schema) {
  if (document.starts_with(kConnectStart) && document.ends_with('}')) {
    const std::string_view rest = document.substr(kConnectStart.size(), document.size() - kConnectStart.size() - 1);
    const bool is_known = schema && rest.starts_with(schema->text()) && rest.substr(schema->text().size()).starts_with(kConnectMiddle);
    const std::size_t size = is_known ? schema->text().size() : leading_value_size(rest);
    if (rest.substr(size).starts_with(kConnectMiddle)) {
      if (!is_known) schema = std::make_shared<const ConnectSchema>(rest.substr(0, size));
      return rest.substr(size + kConnectMiddle.size());
    }
  }
  throw RecordError("s3.no_envelope", R"(the payload is not {"schema":...,"payload":...} as JsonConverter writes it)",
                    {.hint = R"(set output_format = "JsonConverter")"});
}

}  // namespace sluice::s3
