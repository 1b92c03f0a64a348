// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/safeguards.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include <fmt/format.h>
#include <re2/re2.h>
#include <boost/json.hpp>

#include "core/base/checksum.hpp"
#include "runtime/base/url_secrets.hpp"
#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/jobs/server_identity.hpp"
#include "runtime/config/referenced_files.hpp"
#include "runtime/config/tree_json.hpp"

namespace sluice::config {
namespace json = boost::json;
namespace {

constexpr std::int64_t kSafeguardsEdition = 3;
constexpr std::int64_t kStrictNamesEdition = 4;

// A string may hold a JSON object, as a tap's `config` does.
json::object as_settings_table(const json::value& value) {
  boost::system::error_code ignored;
  const json::value table = value.is_string() ? json::parse(value.get_string(), ignored) : value;
  return table.is_object() ? table.get_object() : json::object();
}

// Returns the value that is written under this name or one of its aliases, or null.
const json::value* written_setting(const json::object& settings, const json::object& schemas, std::string_view name) {
  for (const auto& setting : settings) {
    if (setting.key() == name || object_at(schemas, setting.key())["x-sluice-alias-of"] == json::value(name)) return &setting.value();
  }
  return nullptr;
}

// Returns the value at a dotted path, or its default, or an empty string.
json::value effective_setting(const json::object& settings, const json::object& schemas, std::string_view path) {
  const std::string_view name = path.substr(0, path.find('.'));
  json::object schema = object_at(schemas, name);
  const json::value* const written = written_setting(settings, schemas, name);
  const json::value& value = written != nullptr ? *written : schema["default"];
  if (name != path) return effective_setting(as_settings_table(value), object_at(schema, "properties"), path.substr(name.size() + 1));
  return value.is_null() ? json::value("") : value;
}

bool is_host_setting(std::string_view path) {
  constexpr std::array kHostSettings{"host", "hosts", "address", "addresses", "brokers", "server", "servers"};
  return std::ranges::any_of(kHostSettings, [&](const char* name) { return path.substr(path.rfind('.') + 1) == name; });
}

OriginDigest origin_digest(std::string_view path, const json::value& value, const std::string& user) {
  const bool is_host_list = is_host_setting(path);
  const auto digest = [](const std::string& text) { return fmt::format("{:016x}", xxh3_64(as_bytes(text))); };
  OriginDigest out;
  std::set<std::string> resources;
  for (const json::value& item : value.is_array() ? value.get_array() : json::array(1, value)) {
    const ServerIdentity identity =
        server_identity(item.is_string() ? std::string(item.get_string()) : json::serialize(item), is_host_list, user);
    for (const std::string& host : identity.hosts) out.hosts.push_back(digest(host));
    resources.insert(identity.resource);
  }
  out.resource = digest(fmt::format("{}", fmt::join(resources, "\n")));
  return out;
}

// How a setting counts towards the origin of a source that declares none.
enum class OriginRole : std::uint8_t { kNone, kAlways, kIfAddress, kPath };

bool names_login(std::string_view name) {
  constexpr std::array kEndings{"user", "username", "user_name", "login", "client_id", "key_id"};
  return std::ranges::any_of(kEndings, [&](const char* ending) { return name.ends_with(ending); });
}

// Users rotate a credential and extend a list while the data stays the same.
OriginRole origin_role(std::string_view name, json::object schema) {
  if (schema["format"] == "sluice-duration" || schema["format"] == "sluice-size" || names_login(name)) return OriginRole::kNone;
  if (schema["format"] == "sluice-path" || schema["format"] == "sluice-path-pattern") return OriginRole::kPath;
  if (schema["writeOnly"] == true || is_secret_name(name)) return OriginRole::kIfAddress;
  return schema["type"] == "string" || schema["type"] == "integer" || is_host_setting(name) ? OriginRole::kAlways : OriginRole::kNone;
}

// Adds the required settings of `table`, and at the top level an address that has a default.
void add_implied_origin(json::object table, const std::string& prefix, std::map<std::string, OriginRole>& out) {
  const json::array required = table["required"].is_array() ? table["required"].get_array() : json::array();
  for (const auto& member : object_at(table, "properties")) {
    const std::string name(member.key());
    json::object schema = member.value().is_object() ? member.value().get_object() : json::object();
    const bool is_required = std::ranges::count(required, json::value(name)) > 0 || schema["x-sluice-required"] == true;
    const bool is_address = prefix.empty() && (is_host_setting(name) || name == "port") && !schema.contains("x-sluice-alias-of");
    if (!is_required && !is_address) continue;
    if (schema.contains("properties")) {
      add_implied_origin(schema, prefix + name + '.', out);
    } else if (const OriginRole role = origin_role(name, schema); role != OriginRole::kNone) {
      out[prefix + name] = role;
    }
  }
}

SourceOrigin source_origin(const PluginConnector& source, const JobDeclaration& declaration, const json::object& settings,
                           const json::object& written) {
  const json::object schemas = setting_schemas(source);
  std::map<std::string, OriginRole> roles;
  if (declaration.origin) {
    for (const std::string& path : *declaration.origin) roles[path] = OriginRole::kAlways;
  } else {
    add_implied_origin(as_settings_table(json::value(source.config_schema_json)), "", roles);
    if (schemas.contains("url") || settings.contains("url")) roles["url"] = OriginRole::kAlways;
  }
  const json::value username = effective_setting(settings, schemas, "username");
  const std::string user = username.is_string() ? std::string(username.get_string()) : "";
  SourceOrigin origin;
  for (const auto& [path, role] : roles) {
    if (role == OriginRole::kPath) {
      // As written, so that a job can move with its files. A declared path is absolute, so the two must not be compared.
      const json::value file = effective_setting(written, schemas, path);
      if (file.is_string() && !is_credential_file(std::string(file.get_string())))
        origin[path + " setting"] = origin_digest(path, file, user);
      continue;
    }
    OriginDigest digest = origin_digest(path, effective_setting(settings, schemas, path), user);
    if (role == OriginRole::kAlways || !digest.hosts.empty()) origin[path] = std::move(digest);
  }
  return origin;
}

// Returns the name in the first placeholder that the plugin would take as text, such as "level" for {level} or {{ level }}.
std::string unreplaced_placeholder(const json::value& setting, bool is_template) {
  static const RE2 kPlaceholder(R"(\{ *[.\[]?([@\pL_][\pL\d_.]*)\]? *\})");
  static const RE2 kKnown(R"(\{(stream|topic|kafka_topic|plain_name|partition|key|date|year|month|day|hour|minute|(field|header)\..+)\})");
  re2::StringPiece rest(setting.is_string() ? setting.get_string().c_str() : "");
  for (std::array<re2::StringPiece, 2> match; kPlaceholder.Match(rest, 0, rest.size(), RE2::UNANCHORED, match.data(), 2);) {
    if (!is_template || !RE2::FullMatch(match[0], kKnown)) return {match[1].data(), match[1].size()};
    rest.remove_prefix(static_cast<std::size_t>(match[0].data() - rest.data()) + match[0].size());
  }
  return {};
}

void check_placeholders(const PluginConnector& plugin, const JobDeclaration& declaration, const json::object& written, Finding finding,
                        std::vector<Finding>& findings) {
  const json::object schemas = setting_schemas(plugin);
  for (const bool is_template : {true, false}) {
    for (const std::string& setting : is_template ? declaration.name_templates : declaration.fixed_names) {
      const std::string name = unreplaced_placeholder(effective_setting(written, schemas, setting), is_template);
      if (name.empty()) continue;
      finding.message = is_template ? fmt::format(
                                          "`{0}` has the unknown placeholder {{{1}}}, which would not be replaced; to route by a "
                                          "record's field, write {{field.{1}}}",
                                          setting, name)
                                    : fmt::format(
                                          "`{}` is not a template, so {{{}}} would not be replaced; to route by a record's field, "
                                          "give each value a sink with a `filter` step",
                                          setting, name);
      findings.push_back(finding);
    }
  }
}

}  // namespace

Safeguards safeguards_of(const DaemonConfig& daemon, const PluginConnector& plugin, const Tree& connector, std::string_view settings_json,
                         std::string_view written_json, std::vector<Finding>& findings) {
  const json::object settings = as_settings_table(json::value(settings_json));
  const JobDeclaration declaration = declaration_for_settings(plugin, settings).value_or(JobDeclaration());
  const Tree* const written = connector.find("edition");
  const std::int64_t* const edition = written != nullptr ? written->get<std::int64_t>() : nullptr;
  const bool enforces = edition != nullptr && *edition >= kSafeguardsEdition;

  // Only a job file is refused. `sluice copy` writes connector files, whose names are paths and tables that may contain braces.
  const bool is_strict = edition != nullptr && *edition >= kStrictNamesEdition && !connector.origin.job_table.empty();
  const Severity of_placeholders = is_strict ? Severity::kError : Severity::kWarning;
  check_placeholders(plugin, declaration, as_settings_table(json::value(written_json)),
                     {.severity = of_placeholders, .origin = connector.origin, .message = {}}, findings);

  Safeguards out;
  if (plugin.type == ConnectorType::kSource)
    out.origin = source_origin(plugin, declaration, settings, as_settings_table(json::value(written_json)));
  out.stops_at_new_origin = enforces && !out.origin.empty();
  out.stops_at_truncation = enforces && declaration.acknowledges;
  const bool may_move = connector.find("node") == nullptr && (daemon.kafka || (daemon.cluster && daemon.cluster->members.size() > 1));
  for (const std::string& path : declaration.node_local_with) {
    if (effective_setting(settings, {}, path) == "") continue;
    out.has_local_setting = enforces;
    if (enforces || !may_move) continue;
    findings.push_back({.severity = Severity::kWarning,
                        .origin = connector.origin,
                        .message = fmt::format("`{}` is a local path, but any node may run this connector, which scatters its files; set "
                                               "node = \"NAME\" unless all nodes share that path",
                                               path)});
  }
  return out;
}

}  // namespace sluice::config
