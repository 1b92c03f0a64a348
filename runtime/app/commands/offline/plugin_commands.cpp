// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <memory>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/offline/offline.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/config/urls/url_setting.hpp"
#include "runtime/plugin/projects/releases.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

json::object plugin_json(const plugin::PluginDescription& plugin) {
  json::object out;
  out["id"] = plugin.id;
  out["file"] = plugin.file.string();
  out["version"] = plugin.version;
  out["sdk_version"] = plugin.sdk_version;
  out["build_id"] = plugin.build_id;
  out["abi_minor"] = plugin.abi_minor;
  json::array connectors;
  for (const auto& connector : plugin.connectors) {
    json::object row;
    row["id"] = connector.id;
    row["type"] = connector.is_sink ? "sink" : "source";
    row["summary"] = connector.summary;
    row["version"] = connector.version;
    row["replay_idempotent"] = connector.replay_idempotent;
    row["ordered"] = connector.ordered;
    row["own_positions"] = connector.own_positions;
    row["parallel"] = connector.parallel;
    row["node_local"] = connector.node_local;
    row["bulk"] = connector.bulk;
    row["batches_in_flight_max"] = connector.batches_in_flight_max;
    row["config_schema"] = config::schema_with_url(to_plugin_connector(plugin, connector));
    connectors.push_back(std::move(row));
  }
  out["connectors"] = std::move(connectors);
  json::array codes;
  for (const auto& code : plugin.codes)
    codes.push_back(json::object{{"code", code.name}, {"kind", to_string(code.kind)}, {"explanation", code.explanation}});
  out["codes"] = std::move(codes);
  return out;
}

std::string text_of_member(const json::object& from, std::string_view name) {
  const json::value* value = from.if_contains(name);
  if (value == nullptr) return "";
  return value->is_string() ? std::string(std::string_view(value->get_string())) : json::serialize(*value);
}

// As authors and operators call it: durations, sizes and secrets are texts only to JSON.
std::string type_of(const json::object& rules) {
  const std::string format = text_of_member(rules, "format");
  if (format.starts_with("sluice-")) return format.substr(7);
  if (rules.contains("enum")) return "choice";
  return rules.contains("writeOnly") ? "secret" : text_of_member(rules, "type");
}

std::string allowed_by(const json::object& rules) {
  if (const json::value* names = rules.if_contains("enum"); names != nullptr && names->is_array()) {
    std::string out;
    for (const json::value& name : names->get_array())
      out += (out.empty() ? "" : ", ") + (name.is_string() ? std::string(std::string_view(name.get_string())) : json::serialize(name));
    return out;
  }
  for (const std::string_view prefix : {"", "x-sluice-"}) {
    const std::string least = text_of_member(rules, std::string(prefix) + "minimum");
    if (!least.empty()) return least + " to " + text_of_member(rules, std::string(prefix) + "maximum");
  }
  return "";
}

// One line per key of the schema, nested ones with their path.
void add_keys(Table& table, const json::object& schema, const std::string& prefix) {
  const json::value* properties = schema.if_contains("properties");
  if (properties == nullptr || !properties->is_object()) return;
  const json::value* required = schema.if_contains("required");
  boost::system::error_code no_url;
  const json::value* const in_url = properties->find_pointer("/url/x-sluice-replaces", no_url);
  for (const auto& property : properties->get_object()) {
    const json::object* rules = property.value().if_object();
    if (rules == nullptr || text_of_member(*rules, "deprecated") == "true") continue;
    const std::string name = prefix + std::string(property.key());
    const bool needed =
        rules->contains("x-sluice-required") ||
        (required != nullptr && required->is_array() &&
         std::ranges::any_of(required->get_array(), [&](const json::value& key) { return key == json::value(property.key()); }));
    const bool is_in_url = in_url != nullptr && in_url->is_array() && std::ranges::count(in_url->get_array(), json::value(name)) > 0;
    const char* const requirement = is_in_url ? "required, or in url" : "required";
    table.add({name, type_of(*rules), needed ? requirement : text_of_member(*rules, "default"), allowed_by(*rules),
               text_of_member(*rules, "description")});
    add_keys(table, *rules, name + ".");
  }
}

void print_plugin(const Console& console, const plugin::PluginDescription& plugin) {
  console.print(describe({{"plugin", plugin.id},
                          {"file", plugin.file.string()},
                          {"version", plugin.version},
                          {"SDK", plugin.sdk_version},
                          {"ABI minor", std::to_string(plugin.abi_minor)}}));
  for (const auto& connector : plugin.connectors) {
    console.print(
        fmt::format("\n{} {} {}: {}\n", connector.is_sink ? "sink" : "source", connector.id, connector.version, connector.summary));
    if (connector.node_local) console.print("  node-local: uses this host's files or ports; in a cluster, set `node`\n");
    if (connector.bulk) console.print("  bulk: larger default batches; `batching.min_interval` applies\n");
    console.print(fmt::format("  idempotent replay: {}, preserves order: {}, stores its own offsets: {}, supports multiple workers: {}\n\n",
                              connector.replay_idempotent, connector.ordered, connector.own_positions, connector.parallel));
    const json::value schema = config::schema_with_url(to_plugin_connector(plugin, connector));
    Table table({"KEY", "TYPE", "DEFAULT", "ALLOWED", "MEANING"});
    if (schema.is_object()) add_keys(table, schema.get_object(), "");
    console.print(table.empty() ? "takes no configuration\n" : table.text());
  }
}

// False for a project that merely lies below the search path, such as an unfinished checkout.
bool is_deployed_plugin(const plugin::PluginCatalog& catalog, const std::filesystem::path& file) {
  return plugin::is_in_release(file) ||
         std::ranges::any_of(catalog.places(), [&](const auto& place) { return place / file.filename() == file; });
}

Result<std::shared_ptr<plugin::PluginCatalog>> catalog_of(const PluginPlaces& places) {
  SLUICE_TRY(const config::DaemonConfig daemon, daemon_config_of(places));
  return make_plugin_catalog(daemon, {});
}

}  // namespace

Result<config::DaemonConfig> daemon_config_of(const PluginPlaces& places) {
  config::DaemonConfig daemon;
  std::error_code ignored;
  if (places.config_given || std::filesystem::exists(places.config, ignored)) {
    SLUICE_TRY(daemon, config::load_daemon_config(places.config, config::process_environment()));
  }
  daemon.plugin_path.insert(daemon.plugin_path.begin(), places.search.begin(), places.search.end());
  return daemon;
}

Result<ExitCode> plugin_list(const Console& console, const PluginPlaces& places) {
  SLUICE_TRY(const auto catalog, catalog_of(places));
  const auto found = catalog->list();
  json::array rows;
  Table table({"PLUGIN", "CONNECTOR", "TYPE", "VERSION", "FILE", "PROBLEM"});
  bool all_usable = true;
  for (const auto& [file, outcome] : found) {
    if (!outcome) {
      const bool is_optional = outcome.error().is(plugin::Errc::kNoInterpreter);  // Python is optional
      all_usable = all_usable && (is_optional || !is_deployed_plugin(*catalog, file));
      json::object row;
      row["file"] = file.string();
      row["problem"] = outcome.error().to_string();
      rows.push_back(std::move(row));
      table.add({file.stem().string(), "-", "-", "-", file.string(), outcome.error().to_string()});
      continue;
    }
    rows.push_back(plugin_json(*outcome));
    for (const auto& connector : outcome->connectors) {
      table.add({outcome->id, connector.id, connector.is_sink ? "sink" : "source", connector.version, file.string(), ""});
    }
  }
  if (console.json()) {
    json::object out;
    out["plugins"] = std::move(rows);
    console.print_json(out);
  } else {
    console.print(table.empty() ? "no plugins found; add a directory with --plugin-path or [plugins] path\n" : table.text());
  }
  return all_usable ? ExitCode::kOk : ExitCode::kFailure;
}

Result<ExitCode> plugin_inspect(const Console& console, const PluginPlaces& places, const std::string& plugin) {
  SLUICE_TRY(const auto catalog, catalog_of(places));
  SLUICE_TRY(const auto description, catalog->inspect(plugin));
  if (console.json()) {
    console.print_json(plugin_json(description));
  } else {
    print_plugin(console, description);
  }
  return ExitCode::kOk;
}

}  // namespace sluice::app
