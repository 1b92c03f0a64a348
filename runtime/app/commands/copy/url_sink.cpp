// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/url_sink.hpp"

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

json::value url_sink_schema(const UrlSink& sink) {
  boost::system::error_code no_schema;
  return json::parse(sink.descriptor.config_schema_json, no_schema);
}

// Like the planner, it takes a plugin's first sink. A plugin without one declares no scheme.
Result<UrlSink> read_url_sink(plugin::PluginCatalog& catalog, const std::string& name) {
  SLUICE_TRY(const plugin::PluginDescription description, catalog.inspect(name));
  const auto sink = std::ranges::find_if(description.connectors, &plugin::ConnectorDescriptor::is_sink);
  if (sink == description.connectors.end()) return UrlSink();
  SLUICE_TRY(config::JobDeclaration declaration, config::read_job_declaration(to_plugin_connector(description, *sink), ""));
  if (!declaration.url.is_for_copy) return UrlSink();
  return UrlSink{.plugin = name, .descriptor = *sink, .declaration = std::move(declaration)};
}

}  // namespace

bool UrlSink::is_mirror() const {
  const auto changes = declaration.accepts.find(config::RecordKind::kChanges);
  return changes != declaration.accepts.end() && std::ranges::count(changes->second.wants, std::string_view(config::kMirrorOffer)) > 0;
}

bool UrlSink::has_setting(std::string_view key) const {
  const json::value schema = url_sink_schema(*this);
  return value_field(value_field(schema, "properties"), key).is_object();
}

bool UrlSink::is_secret(std::string_view key) const {
  const json::value schema = url_sink_schema(*this);
  const json::value* rules = &schema;
  for (const auto name : std::views::split(key, '.')) {
    rules = &value_field(value_field(*rules, "properties"), std::string_view(name.begin(), name.end()));
    if (value_field(*rules, "writeOnly") == true || value_field(value_field(*rules, "additionalProperties"), "writeOnly") == true)
      return true;
  }
  return false;
}

bool UrlSink::holds_address(const std::string& scheme, std::string_view key) const {
  const json::value* const pattern = declaration.url.schemes.at(scheme).settings.if_contains(key);
  const std::string_view text = pattern != nullptr && pattern->is_string() ? std::string_view(pattern->get_string()) : "";
  return text.contains("{address}") || text.contains("{host}");
}

Result<json::object> UrlSink::settings_for(const CopyAddress& address, const std::string& table) const {
  const config::JobUrlScheme& scheme = declaration.url.schemes.at(address.scheme);
  json::object patterns = scheme.settings;
  config::merge_patch(patterns, table.empty() ? declaration.url.from_database : declaration.url.from_files);
  config::ServerUrl url = address.url;
  url.password = address.settings.contains("password") ? text_field(address.settings, "password") : "";
  config::UrlPlaceholders placeholders(address.scheme, url, scheme.port, table);
  json::value settings = patterns;
  SLUICE_CHECK(placeholders.fill(settings));
  escape_url_settings(settings, patterns);
  if (const std::string part = placeholders.ignored_part(); !part.empty()) {
    return fail(Errc::kInvalidArgument,
                fmt::format("{}:// takes no {}; name a table with --table, and pass other settings with --destination-option",
                            address.scheme, part));
  }
  return settings.get_object();
}

Result<void> UrlSink::check_required(const json::object& settings) const {
  json::object file = config::default_settings(declaration, config::kNewestEdition, /*is_in_job=*/false, settings);
  config::merge_patch(file, declaration.start);
  for (const auto& [kind, acceptance] : declaration.accepts) config::merge_patch(file, acceptance.file);
  json::object known = config::object_at(file, "plugin_config");
  for (const std::string& name : declaration.unique_names) known[name] = true;
  config::merge_patch(known, settings);
  const json::value schema = url_sink_schema(*this);
  for (const json::value& name : array_field(schema, "required")) {
    if (!name.is_string() || known.contains(name.get_string())) continue;
    const std::string_view key = name.get_string();
    return fail(Errc::kInvalidArgument, fmt::format("{0} needs the setting `{1}`; {2}pass --destination-option {1}=VALUE", plugin, key,
                                                    settings.contains(key) ? "add it to the URL, or " : ""));
  }
  return {};
}

Result<UrlSink> find_url_sink(plugin::PluginCatalog& catalog, const std::string& scheme) {
  const std::string stem = scheme.substr(0, scheme.find_first_of("+."));
  for (const std::string& name : {stem + "_sink", stem}) {
    if (!catalog.resolve(name)) continue;
    SLUICE_TRY(UrlSink sink, read_url_sink(catalog, name));
    if (sink.declaration.url.schemes.contains(scheme)) return sink;
  }
  std::set<std::string> names;
  for (const auto& [file, description] : catalog.list()) names.insert(file.stem().string());
  std::set<std::string> installed{"mysql", "postgres", "s3"};
  std::vector<std::string> unusable;
  std::vector<std::string> owners;
  for (const std::string& name : names) {
    const Result<UrlSink> sink = read_url_sink(catalog, name);
    if (!sink) {
      unusable.push_back(fmt::format("{}: {}", name, sink.error().message()));
      continue;
    }
    for (const auto& entry : sink->declaration.url.schemes) installed.insert(entry.first);
    if (sink->declaration.url.schemes.contains(scheme)) owners.push_back(name);
  }
  if (owners.size() == 1) return read_url_sink(catalog, owners.front());
  if (!owners.empty())
    return fail(Errc::kInvalidArgument,
                fmt::format("the plugins {} each declare {}://; keep one of them", fmt::join(owners, " and "), scheme));
  Error error(Errc::kInvalidArgument,
              fmt::format("no installed sink declares {}://; use one of {}://, or add a plugin directory with --plugin-path", scheme,
                          fmt::join(installed, "://, ")));
  if (!unusable.empty()) error.with("unusable plugins", fmt::to_string(fmt::join(unusable, "; ")));
  return fail(std::move(error));
}

}  // namespace sluice::app
