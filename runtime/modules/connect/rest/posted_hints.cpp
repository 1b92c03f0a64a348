// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/posted_hints.hpp"

#include <boost/json.hpp>

#include "runtime/config/cached_schemas.hpp"
#include "runtime/config/json_schema.hpp"
#include "runtime/config/schemas.hpp"
#include "runtime/modules/connect/rest/control.hpp"
#include "runtime/modules/connect/rest/submitted.hpp"
#include "runtime/modules/connect/translation/hints.hpp"
#include "runtime/modules/connect/translation/translate.hpp"

namespace sluice::connect {
namespace json = boost::json;
namespace {

void translate_status_messages(json::value& status, const Properties& config, const AdvisedSchemas& settings) {
  if (json::array* const items = status.if_array()) {
    for (json::value& item : *items) translate_status_messages(item, config, settings);
  }
  if (!status.is_object()) return;
  const std::string text = text_at(status, "/text");
  const std::string hint = text_at(status, "/hint");
  for (json::key_value_pair& member : status.get_object()) {
    if (member.key() == "record") continue;  // a dead letter's data
    json::value& value = member.value();
    if (value.is_string() && member.key() == (hint.empty() ? "text" : "hint")) value = with_connect_keys(text, hint, config, settings);
    if (value.is_string() && member.key() == "config_rejected")
      value = with_connect_keys(std::string(value.get_string()), "", config, settings);
    translate_status_messages(value, config, settings);
  }
}

// Inspecting a Python plugin starts a process, which is too slow for every status request. Failures are not cached.
config::SchemaSource cached_plugin_schemas(const definitions::Service& definitions) {
  return config::cached_schemas(
      [&definitions](const std::string& plugin, const std::string& pin) { return definitions.schemas()(plugin, pin); });
}

// Returns an empty schema if the plugin does not load.
config::Schema posted_plugin_schema(const json::value& status, const Properties& posted, const config::SchemaSource& schemas) {
  std::string plugin = text_at(status, "/plugin");
  if (plugin.empty()) {  // dead letters do not name it
    const Translation translation = translate(posted);
    plugin = text_at(translation.accepted() ? translation.definition : translation.incomplete, "/plugin");
  }
  const auto offered = schemas(plugin, "");
  if (!offered || offered->empty()) return {};
  return config::schema_from_json(offered->front().config_schema_json).value_or(config::Schema());
}

void translate_posted_status(json::value& status, const definitions::Entry& entry, const config::SchemaSource& schemas) {
  const auto submitted = decode_submitted(entry.note);
  if (!submitted) return;
  std::optional<config::Schema> schema;
  const auto plugin = [&]() -> const config::Schema& {
    // The plugin of a rejected definition may hang when it is inspected.
    if (!schema) schema = entry.rejected.empty() ? posted_plugin_schema(status, submitted->config, schemas) : config::Schema();
    return *schema;
  };
  translate_status_messages(status, submitted->config, {config::connector_schema(), plugin});
}

// `key` is empty for the list of connectors.
void translate_status_body(std::string& body, const std::string& key, const definitions::Service& definitions,
                           const config::SchemaSource& schemas) {
  const auto loaded = definitions.loaded();
  if (loaded->entries.empty() || !body.contains(R"("hint")")) return;
  boost::system::error_code error;
  json::value root = json::parse(body, error);
  if (error) return;
  const json::value before = root;
  const auto translate_one = [&](json::value& status, const std::string& its_key) {
    const auto entry = loaded->entries.find(its_key);
    if (entry != loaded->entries.end()) translate_posted_status(status, entry->second, schemas);
  };
  if (!key.empty()) {
    translate_one(root, key);
  } else {
    for (json::value& row : root.at("connectors").as_array()) translate_one(row, text_at(row, "/key"));
  }
  if (root != before) body = json::serialize(root) + '\n';
}

}  // namespace

void translate_hints(http::Router& router, const definitions::Service& definitions) {
  const config::SchemaSource schemas = cached_plugin_schemas(definitions);
  router.for_each_route([&](http::Route& route) {
    const bool is_list = route.pattern == "/api/v1/connectors";
    const bool is_status = route.pattern == "/api/v1/connectors/{key}" || route.pattern == "/api/v1/connectors/{key}/why";
    const bool is_dead_letter = route.pattern.starts_with("/api/v1/connectors/{key}/dead-letters");
    if (route.method != "GET" || !(is_list || is_status || is_dead_letter)) return;
    route.handler = [inner = std::move(route.handler), is_list, schemas, &definitions](const http::Request& request) {
      http::Response response = inner(request);
      if (response.status == 200) translate_status_body(response.body, is_list ? "" : request.parameters.at("key"), definitions, schemas);
      return response;
    };
  });
}

}  // namespace sluice::connect
