// SPDX-License-Identifier: Apache-2.0
#include "schema_mapping.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace sluice::elasticsearch_sink {
namespace {

constexpr std::size_t kMappedIndexesMax = 10'000;

std::string_view connect_logical_type(JsonValue schema) {
  constexpr std::string_view kPackage = "org.apache.kafka.connect.data.";
  const std::string_view name = schema["name"].text();
  return name.starts_with(kPackage) ? name.substr(kPackage.size()) : std::string_view();
}

std::string_view mapped_field_type(JsonValue schema) {
  using Pair = std::pair<std::string_view, std::string_view>;
  constexpr auto kTypes = std::to_array<Pair>({{"Decimal", "double"},
                                               {"Date", "date"},
                                               {"Time", "date"},
                                               {"Timestamp", "date"},
                                               {"int8", "byte"},
                                               {"int16", "short"},
                                               {"int32", "integer"},
                                               {"int64", "long"},
                                               {"float", "float"},
                                               {"double", "double"},
                                               {"boolean", "boolean"},
                                               {"string", "text"},
                                               {"bytes", "binary"}});
  for (const std::string_view name : {connect_logical_type(schema), schema["type"].text()}) {
    if (const auto* const found = std::ranges::find(kTypes, name, &Pair::first); found != kTypes.end()) return found->second;
  }
  throw RecordError("record.invalid_payload", "the payload's schema has a field without a valid type");
}

void write_scalar_mapping(JsonValue schema, JsonWriter& json) {
  constexpr std::int64_t kDayMs = 86'400'000;
  const std::string_view type = mapped_field_type(schema);
  const JsonValue fallback = schema["default"];
  json.begin_object().key("type").string(type);
  if (type == "text") {
    json.key("fields").raw(R"({"keyword":{"type":"keyword","ignore_above":256}})");
  } else if (connect_logical_type(schema) == "Date" && fallback.as_int64()) {
    json.key("null_value").number(static_cast<std::int32_t>(fallback.as_int64().value_or(0)) * kDayMs);
  } else if (type != "binary" && fallback.exists() && !fallback.is_null()) {
    json.key("null_value").value(fallback);
  }
  json.end_object();
}

void write_schema_mapping(JsonValue schema, JsonWriter& json) {
  const std::string_view type = schema["type"].text();
  if (type == "array") return write_schema_mapping(schema["items"], json);
  if (type != "struct" && type != "map") return write_scalar_mapping(schema, json);
  json.begin_object().key("properties").begin_object();
  if (type == "map") {
    write_schema_mapping(schema["keys"], json.key("key"));
    write_schema_mapping(schema["values"], json.key("value"));
  }
  for (const JsonValue field : schema["fields"]) write_schema_mapping(field, json.key(field["field"].text()));
  json.end_object().end_object();
}

void write_map_entry(JsonValue schema, JsonValue pair, JsonWriter& json) {
  auto part = pair.begin();
  if (part != pair.end()) ++part;
  if (part == pair.end()) throw RecordError("record.invalid_payload", "an entry of a map is not a pair");
  write_connect_document(schema["keys"], *pair.begin(), json.begin_object().key("key"));
  write_connect_document(schema["values"], *part, json.key("value"));
  json.end_object();
}

}  // namespace

void write_connect_document(JsonValue schema, JsonValue value, JsonWriter& json) {
  const std::string_view type = schema["type"].text();
  const bool is_object = value.kind() == JsonKind::kObject;
  if (type.empty() || (!is_object && value.kind() != JsonKind::kArray)) {
    json.value(value);
    return;
  }
  const JsonValue fields = schema["fields"];
  auto field = fields.begin();  // JsonConverter writes a struct in the order of its schema
  is_object ? json.begin_object() : json.begin_array();
  for (const JsonValue item : value) {
    JsonValue inner = schema[type == "map" ? "values" : "items"];
    if (field != fields.end()) {
      if ((*field)["field"].text() == item.key()) inner = *field;
      ++field;
    }
    if (is_object) json.key(item.key());
    if (type == "map" && !is_object) {
      write_map_entry(schema, item, json);
    } else {
      write_connect_document(inner, item, json);
    }
  }
  is_object ? json.end_object() : json.end_array();
}

bool SchemaMappings::has_mapping(const std::string& index) {
  const std::string target = index_path(index) + "/_mapping";
  if (is_missing_index(cluster_.send("GET", target))) {
    const HttpResult& created = cluster_.send("PUT", index_path(index));
    if (created.body.find("resource_already_exists_exception") == std::string::npos) parse_response(created, response_);
  }
  bool is_mapped = false;
  for (const JsonValue each : parse_response(cluster_.send("GET", target), response_))
    is_mapped = is_mapped || each["mappings"].begin() != each["mappings"].end();
  return is_mapped;
}

void SchemaMappings::ensure(const std::string& index, JsonValue schema) {
  if (mapped_.contains(index)) return;
  if (!has_mapping(index)) {
    if (schema["type"].text() != "struct" && schema["type"].text() != "map") {
      throw RecordError("record.invalid_payload", fmt::format("the index {} has no mapping, and the record has no struct schema", index),
                        {.hint = R"(create the mapping, or set mapping = "dynamic")"});
    }
    std::string mapping;
    JsonWriter json(mapping);
    write_schema_mapping(schema, json);
    const HttpResult& response = cluster_.send("PUT", index_path(index) + "/_mapping", mapping);
    if (response.status == 400)
      throw RecordError("elasticsearch.rejected", "the mapping was rejected: " + response.body.substr(0, 500), {.http_status = 400});
    parse_response(response, response_);
  }
  if (mapped_.size() >= kMappedIndexesMax) mapped_.clear();
  mapped_.insert(index);
}

}  // namespace sluice::elasticsearch_sink
