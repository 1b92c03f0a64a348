// SPDX-License-Identifier: Apache-2.0
#include "field_mappings.hpp"

#include <map>
#include <string_view>
#include <vector>

#include <sluice/json_writer.hpp>

#include "connectors/lib/documents/index_headers.hpp"

namespace sluice::elasticsearch_source {
namespace {

using Members = std::map<std::string_view, std::vector<JsonValue>>;  // the values of each name

// Looks through arrays, which have no mapping of their own.
void collect_members(JsonValue value, Members& members) {
  for (const JsonValue part : value) {
    if (value.kind() == JsonKind::kArray) {
      collect_members(part, members);
    } else if (!part.is_null()) {
      members[part.key()].push_back(part);
    }
  }
}

// An object without the option `dynamic` inherits it.
void write_properties(JsonValue parent, std::string_view dynamic, const std::vector<JsonValue>& objects, JsonWriter& json) {
  if (parent["dynamic"].exists()) dynamic = parent["dynamic"].text();
  Members members;
  for (const JsonValue object : objects) collect_members(object, members);
  json.begin_object();
  for (const auto& [name, values] : members) {
    const JsonValue field = documents::find_field(parent, name);
    if (!field.exists()) {
      // This mapping accepts any value. An index that maps new fields lacks one only until it gets a value.
      const bool is_ignored = dynamic == "false" || parent["enabled"].as_bool() == false;
      if (is_ignored) json.key(name).raw(R"({"type":"object","enabled":false})");
      continue;
    }
    json.key(name).begin_object();
    for (const JsonValue option : field) {
      // `meta` may say that elasticsearch_sink converts the field's values.
      if (option.key() != "properties" && option.key() != "meta") json.key(option.key()).value(option);
    }
    const std::string_view type = field["type"].text();
    const bool is_open_object = (type == "object" || type == "nested") && field["enabled"].as_bool() != false;
    if (field["properties"].exists() || is_open_object) write_properties(field, dynamic, values, json.key("properties"));
    json.end_object();
  }
  json.end_object();
}

}  // namespace

std::string field_mappings(JsonValue mapping, JsonValue source) {
  std::string properties;
  JsonWriter json(properties);
  write_properties(mapping, "true", {source}, json);
  return properties;
}

}  // namespace sluice::elasticsearch_source
