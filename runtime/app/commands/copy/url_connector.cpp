// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/url_connector.hpp"

#include <algorithm>
#include <ranges>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/urls/url_placeholders.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

// The password is already a reference to its variable.
void escape_url_settings(json::value& value, const json::value& pattern) {
  if (value.is_object()) {
    for (auto& member : value.get_object()) escape_url_settings(member.value(), value_field(pattern, member.key()));
  } else if (value.is_array()) {
    for (json::value& item : value.get_array()) escape_url_settings(item, nullptr);
  } else if (value.is_string() && pattern != "{password}") {
    value = config_literal(value.get_string());
  }
}

// A source's starting values are examples of what to read, unless they are a job's defaults too. Null removes one.
void remove_examples(const config::JobDeclaration& source, json::object& settings) {
  const json::object defaults = config::default_settings(source, config::kNewestEdition, /*is_in_job=*/true, settings);
  for (const auto& setting : config::object_at(source.start, "plugin_config")) {
    if (!config::object_at(defaults, "plugin_config").contains(setting.key())) settings.emplace(setting.key(), nullptr);
  }
}

json::value url_connector_schema(const UrlConnector& connector) {
  boost::system::error_code no_schema;
  return json::parse(connector.descriptor.config_schema_json, no_schema);
}

// Like the planner, it takes a plugin's first source or sink, and the variant of the newest edition. A plugin without one declares no
// scheme.
Result<UrlConnector> read_url_connector(plugin::PluginCatalog& catalog, const std::string& name, bool is_sink) {
  SLUICE_TRY(const plugin::PluginDescription description, catalog.inspect(name));
  const auto found = std::ranges::find(description.connectors, is_sink, &plugin::ConnectorDescriptor::is_sink);
  if (found == description.connectors.end()) return UrlConnector();
  const config::PluginConnector connector = to_plugin_connector(description, *found);
  SLUICE_TRY(config::JobDeclaration declaration, config::read_job_declaration(connector, ""));
  for (const std::string& each : std::vector(declaration.variants)) {
    SLUICE_TRY(config::JobDeclaration variant, config::read_job_declaration(connector, each));
    if (variant.edition > 0) declaration = std::move(variant);
  }
  if (!declaration.url.is_for_copy) return UrlConnector();
  return UrlConnector{.plugin = name, .descriptor = *found, .declaration = std::move(declaration)};
}

}  // namespace

bool UrlConnector::is_mirror() const {
  const auto changes = declaration.accepts.find(config::RecordKind::kChanges);
  return changes != declaration.accepts.end() && std::ranges::count(changes->second.wants, std::string_view(config::kMirrorOffer)) > 0;
}

bool UrlConnector::has_setting(std::string_view key) const {
  const json::value schema = url_connector_schema(*this);
  return value_field(value_field(schema, "properties"), key).is_object();
}

bool UrlConnector::is_secret(std::string_view key) const {
  const json::value schema = url_connector_schema(*this);
  const json::value* rules = &schema;
  for (const auto name : std::views::split(key, '.')) {
    rules = &value_field(value_field(*rules, "properties"), std::string_view(name.begin(), name.end()));
    if (value_field(*rules, "writeOnly") == true || value_field(value_field(*rules, "additionalProperties"), "writeOnly") == true)
      return true;
  }
  return false;
}

bool UrlConnector::holds_address(const std::string& scheme, std::string_view key) const {
  const json::value* const pattern = declaration.url.schemes.at(scheme).settings.if_contains(key);
  const std::string_view text = pattern != nullptr && pattern->is_string() ? std::string_view(pattern->get_string()) : "";
  return text.contains("{address}") || text.contains("{host}");
}

Result<json::object> UrlConnector::settings_for(const CopyAddress& address, const std::string& table) const {
  const config::JobUrlScheme& scheme = declaration.url.schemes.at(address.scheme);
  json::object patterns = scheme.settings;
  config::merge_patch(patterns, table.empty() || !descriptor.is_sink ? declaration.url.from_database : declaration.url.from_files);
  config::ServerUrl url = address.url;
  url.password = address.settings.contains("password") ? text_field(address.settings, "password") : "";
  config::UrlPlaceholders placeholders(address.scheme, url, scheme.port, table);
  json::value settings = patterns;
  SLUICE_CHECK(placeholders.fill(settings));
  escape_url_settings(settings, patterns);
  if (const std::string part = placeholders.ignored_part(); !part.empty()) {
    return fail(Errc::kInvalidArgument,
                fmt::format("{}:// takes no {}; name a table with --table, and pass other settings with --{}-option", address.scheme, part,
                            side()));
  }
  if (!descriptor.is_sink) remove_examples(declaration, settings.get_object());
  return settings.get_object();
}

Result<void> UrlConnector::check_required(const json::object& settings) const {
  json::object file = config::default_settings(declaration, config::kNewestEdition, /*is_in_job=*/false, settings);
  config::merge_patch(file, declaration.start);
  for (const auto& [kind, acceptance] : declaration.accepts) config::merge_patch(file, acceptance.file);
  json::object known = config::object_at(file, "plugin_config");
  for (const std::string& name : declaration.unique_names) known[name] = true;
  config::merge_patch(known, settings);
  const json::value schema = url_connector_schema(*this);
  for (const json::value& name : array_field(schema, "required")) {
    if (!name.is_string() || known.contains(name.get_string())) continue;
    const std::string_view key = name.get_string();
    return fail(Errc::kInvalidArgument, fmt::format("{0} needs the setting `{1}`; {2}pass --{3}-option {1}=VALUE", plugin, key,
                                                    settings.contains(key) ? "add it to the URL, or " : "", side()));
  }
  return {};
}

Result<UrlConnector> find_url_connector(plugin::PluginCatalog& catalog, const std::string& scheme, config::ConnectorType type) {
  const bool is_sink = type == config::ConnectorType::kSink;
  const char* const noun = is_sink ? "sink" : "source";
  const std::string stem = scheme.substr(0, scheme.find_first_of("+."));
  for (const std::string& name : {stem + "_" + noun, stem}) {
    if (!catalog.resolve(name)) continue;
    SLUICE_TRY(UrlConnector named, read_url_connector(catalog, name, is_sink));
    if (named.declaration.url.schemes.contains(scheme)) return named;
  }
  std::set<std::string> names;
  for (const auto& [file, description] : catalog.list()) names.insert(file.stem().string());
  std::set<std::string> installed{"mysql", "postgres", "s3"};
  if (!is_sink) installed.insert({"http", "https", "mongodb"});
  std::vector<std::string> unusable;
  std::vector<std::string> owners;
  for (const std::string& name : names) {
    const Result<UrlConnector> found = read_url_connector(catalog, name, is_sink);
    if (!found) {
      unusable.push_back(fmt::format("{}: {}", name, found.error().message()));
      continue;
    }
    for (const auto& entry : found->declaration.url.schemes) installed.insert(entry.first);
    if (found->declaration.url.schemes.contains(scheme)) owners.push_back(name);
  }
  if (owners.size() == 1) return read_url_connector(catalog, owners.front(), is_sink);
  if (!owners.empty())
    return fail(Errc::kInvalidArgument,
                fmt::format("the plugins {} each declare {}://; keep one of them", fmt::join(owners, " and "), scheme));
  Error error(Errc::kInvalidArgument,
              fmt::format("no installed {} declares {}://; use one of {}://, or add a plugin directory with --plugin-path", noun, scheme,
                          fmt::join(installed, "://, ")));
  if (!unusable.empty()) error.with("unusable plugins", fmt::to_string(fmt::join(unusable, "; ")));
  return fail(std::move(error));
}

}  // namespace sluice::app
