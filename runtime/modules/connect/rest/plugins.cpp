// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/plugins.hpp"

#include <map>

#include <boost/json.hpp>

#include "runtime/modules/connect/rest/submitted.hpp"

namespace sluice::connect {
namespace json = boost::json;
namespace {

// The translation knows the names of a class's keys, but not their types or defaults.
json::object key_definition_json(std::string_view key) {
  const bool is_required = key == "name" || key == "connector.class";
  const bool is_secret = masked_config({{std::string(key), "x"}}).at(key) != "x";
  return {{"name", key},
          {"type", is_secret ? "PASSWORD" : "STRING"},
          {"required", is_required},
          {"default_value", nullptr},
          {"importance", is_required ? "HIGH" : "MEDIUM"},
          {"documentation", ""},
          {"group", "Common"},
          {"width", "NONE"},
          {"display_name", key},
          {"dependents", json::array()},
          {"order", -1}};
}

std::vector<std::string_view> listed_keys(const ConnectorClass& type) {
  std::vector<std::string_view> keys = type.listed_keys;
  keys.insert(keys.end(),
              {"name", "connector.class", "tasks.max", "key.converter", "value.converter", "transforms", "predicates", "errors.tolerance"});
  if (!type.is_source) keys.insert(keys.end(), {"topics", "topics.regex"});
  return keys;
}

}  // namespace

json::array plugin_list_json(std::string_view version) {
  json::array plugins;
  for (const ConnectorClass& type : connector_classes()) {
    for (const std::string_view name : type.names)
      plugins.push_back(json::object{{"class", name}, {"type", type.is_source ? "source" : "sink"}, {"version", version}});
  }
  return plugins;
}

json::array plugin_config_json(const ConnectorClass& type) {
  json::array keys;
  for (const std::string_view key : listed_keys(type)) keys.emplace_back(key_definition_json(key));
  return keys;
}

json::object validation_json(const ConnectorClass& type, const Properties& config, const std::vector<KeyResult>& results) {
  std::map<std::string, json::array> errors;
  for (const std::string_view key : listed_keys(type)) errors.try_emplace(std::string(key));
  for (const KeyResult& result : results) {
    if (result.use != Use::kUnknown) errors.try_emplace(result.key);
    if (result.use == Use::kRefused) errors[result.key].emplace_back(result.reason);
  }
  json::object shown = masked_config(config);
  json::array configs;
  std::size_t error_count = 0;
  for (const auto& [key, messages] : errors) {
    error_count += messages.size();
    const json::object value{
        {"name", key}, {"value", shown[key]}, {"recommended_values", json::array()}, {"errors", messages}, {"visible", true}};
    configs.push_back(json::object{{"definition", key_definition_json(key)}, {"value", value}});
  }
  json::array groups;
  groups.emplace_back("Common");
  return {{"name", type.names.front()}, {"error_count", error_count}, {"groups", std::move(groups)}, {"configs", std::move(configs)}};
}

}  // namespace sluice::connect
