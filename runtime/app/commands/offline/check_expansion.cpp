// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/check_expansion.hpp"

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/base/printable.hpp"
#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/definitions/masking.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

json::object unwritten_keys(const json::object& defaults, const json::object& written) {
  json::object out;
  for (const auto& member : defaults) {
    if (!written.contains(member.key())) {
      out[member.key()] = member.value();
    } else if (json::object rest = unwritten_keys(config::object_at(defaults, member.key()), config::object_at(written, member.key()));
               !rest.empty()) {
      out[member.key()] = std::move(rest);
    }
  }
  return out;
}

json::object newer_defaults(const config::ConnectorConfig& connector, const json::object& written, const config::SchemaSource& schemas) {
  const json::object settings = config::object_at(written, "plugin_config");
  for (const auto& plugin : schemas(connector.plugin, connector.plugin_version).value_or(std::vector<config::PluginConnector>())) {
    if (plugin.type != connector.type || (!connector.connector.empty() && plugin.id != connector.connector)) continue;
    if (const auto declaration = config::declaration_for_settings(plugin, settings))
      return unwritten_keys(config::default_settings(*declaration, config::kNewestEdition, /*is_in_job=*/false, settings), written);
  }
  return {};
}

}  // namespace

json::object describe_expansion(const config::ConnectorConfig& connector, const config::SchemaSource& schemas) {
  json::parse_options deep;
  deep.max_depth = 256;
  definitions::Document document;
  document.values["key"] = connector.key;  // comes first
  config::merge_patch(document.values, json::parse(connector.loaded.expansion, {}, deep).as_object());
  json::object out;
  out["file"] = connector.origin.file;
  out["definition"] = definitions::mask_secrets(document, schemas);
  out["newest_edition_adds"] = newer_defaults(connector, document.values, schemas);
  return out;
}

std::string expansion_text(const json::object& expansion) {
  std::string text = fmt::format("# From {}\n", printable(expansion.at("file").as_string()));
  for (const auto& member : expansion.at("newest_edition_adds").as_object()) {
    text += fmt::format("# edition = {} would add {} = {}\n", config::kNewestEdition, definitions::toml_key(member.key()),
                        definitions::toml_value(member.value()));
  }
  return text + definitions::to_toml(expansion.at("definition").as_object()) + "\n";
}

}  // namespace sluice::app
