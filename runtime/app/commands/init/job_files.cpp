// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/init/job_files.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/init/commented_toml.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr const char* kDaemonTemplate = R"(# The daemon's settings. Relative paths start at this file's directory.
# Run `sluice check` after each change.

# Topics, offsets and connector state are stored here.
data_dir = "data"

# Each *.toml file in this directory defines one connector.
connectors_dir = "connectors.d"

[http]
# Serves the web console, the API and /metrics. Every local user can connect until you add [[http.api_keys]].
address = "127.0.0.1:8090"
)";

constexpr const char* kTransformTemplate = R"(
# Transforms reshape or filter records, in order. Try them with `sluice preview`.
#[[transforms]]
#type = "add_fields"
#fields = { env = "prod" }
)";

constexpr auto kConnectorKeyComments = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"request_snapshots", "Ask the source for the snapshots that the target lacks."},
    {"verify", "Compare each table with its source, and warn of a difference. `repair = true` also fixes it."},
    {"retention",
     "Events that every sink has committed are deleted at either limit. The Kafka back end would delete undelivered events too, so "
     "remove these limits before using it."},
});

std::string connector_key_comment(std::string_view key) {
  const auto* const found = std::ranges::find(kConnectorKeyComments, key, &decltype(kConnectorKeyComments)::value_type::first);
  return found == kConnectorKeyComments.end() ? "" : toml_comment(found->second);
}

std::string toml_section(std::string_view header, const json::object& table) {
  std::string out = fmt::format("{}\n", header);
  for (const auto& member : table) out += connector_key_comment(member.key()) + toml_assignment(member.key(), member.value());
  return out;
}

bool is_array_of_tables(const json::value& value) {
  return value.is_array() && !value.get_array().empty() &&
         std::ranges::all_of(value.get_array(), [](const json::value& item) { return item.is_object(); });
}

std::string plugin_config_section(const plugin::ConnectorDescriptor& connector, const json::object& file, bool full) {
  boost::system::error_code no_schema;
  const json::value schema = json::parse(connector.config_schema_json, no_schema);
  const json::value* const values = file.if_contains("plugin_config");
  const SettingsText settings = commented_settings(schema, values != nullptr ? *values : json::value());
  if (settings.active.empty() && settings.optional.empty()) return "";
  std::string out = "\n# Keep secrets out of this file with \"${env:NAME}\" or \"${file:/path}\".\n";
  if (!full && !settings.optional.empty()) out += "# `sluice init --full` also lists the optional settings.\n";
  out += "[plugin_config]\n" + settings.active;
  if (!full || settings.optional.empty()) return out;
  return out + "\n# ---- Optional settings, with their defaults where they have one ----\n" + settings.optional;
}

std::string plugin_path_section(std::string_view header, const std::vector<std::filesystem::path>& plugin_path) {
  json::array directories;
  for (const auto& directory : plugin_path) directories.emplace_back(std::filesystem::absolute(directory).lexically_normal().string());
  return directories.empty() ? "" : fmt::format("\n[{}]\n{}", header, toml_assignment("path", directories));
}

void show_as_defaults(json::value& schema, const json::object& values) {
  if (!schema.is_object() || !schema.get_object()["properties"].is_object()) return;
  if (json::array* const required = schema.get_object()["required"].if_array()) {
    const auto implied =
        std::ranges::remove_if(*required, [&](const json::value& key) { return key.is_string() && values.contains(key.get_string()); });
    required->erase(implied.begin(), implied.end());
  }
  for (const auto& member : values) {
    json::value* const rules = schema.at("properties").get_object().if_contains(member.key());
    if (rules == nullptr || !rules->is_object()) continue;
    rules->get_object().erase("x-sluice-required");
    rules->get_object()["default"] = member.value();
    if (member.value().is_object()) show_as_defaults(*rules, member.value().get_object());
  }
}

}  // namespace

std::string daemon_file_text(const std::vector<std::filesystem::path>& plugin_path) {
  return kDaemonTemplate + plugin_path_section("plugins", plugin_path);
}

std::string job_end_text(const plugin::ConnectorDescriptor& connector, json::value schema, const std::string& plugin,
                         const json::object& settings, const json::object& implied, bool full) {
  show_as_defaults(schema, implied);
  const SettingsText text = commented_settings(schema, settings);
  return fmt::format("\n{}[{}]\n{}{}{}{}", toml_comment(connector.summary), connector.is_sink ? "sink" : "source",
                     toml_assignment("plugin", json::value(plugin)),
                     connector.id == plugin ? "" : toml_assignment("connector", json::value(connector.id)), text.active,
                     full ? text.optional : "");
}

std::string job_file_text(const std::string& name, std::int64_t edition, const std::string& ends,
                          const std::vector<std::filesystem::path>& plugin_path) {
  return fmt::format("# Keep secrets out of this file with \"${{env:NAME}}\" or \"${{file:/path}}\".\n{}edition = {}\n{}{}",
                     toml_assignment("name", json::value(name)), edition, ends, plugin_path_section("daemon.plugins", plugin_path));
}

std::string connector_file_text(const plugin::ConnectorDescriptor& connector, const json::object& file, std::string_view streams_comment,
                                bool full) {
  std::string keys = toml_comment(connector.summary);
  std::string sections;
  for (const auto& member : file) {
    const std::string_view key = member.key();
    if (key == "plugin_config") continue;
    const std::string comment = key == "streams" ? toml_comment(streams_comment) : connector_key_comment(key);
    if (is_array_of_tables(member.value())) {
      for (const json::value& item : member.value().get_array())
        sections += "\n" + comment + toml_section(fmt::format("[[{}]]", toml_key_text(key)), item.get_object());
    } else if (member.value().is_object()) {
      sections += "\n" + comment + toml_section(fmt::format("[{}]", toml_key_text(key)), member.value().get_object());
    } else {
      keys += (comment.empty() ? "" : "\n" + comment) + toml_assignment(key, member.value());
    }
  }
  return keys + sections + (full ? kTransformTemplate : "") + plugin_config_section(connector, file, full);
}

}  // namespace sluice::app
