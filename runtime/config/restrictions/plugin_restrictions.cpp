// SPDX-License-Identifier: Apache-2.0
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/base/url_secrets.hpp"
#include "runtime/config/plugin_config.hpp"
#include "runtime/config/restrictions/allow_list.hpp"
#include "runtime/config/restrictions/restrictions.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

const boost::json::value& subschema(const boost::json::value& schema, std::string_view name) {
  static const boost::json::value kAbsent;
  const boost::json::value* found = schema.is_object() ? schema.get_object().if_contains(name) : nullptr;
  return found == nullptr ? kAbsent : *found;
}

bool is_empty_value(const Tree& value) {
  if (const auto* table = value.get<Tree::Table>()) return table->empty();
  if (const auto* items = value.get<Tree::Array>()) return items->empty();
  return value.get<std::string>() != nullptr && value.get<std::string>()->empty();
}

// Empty if `value` is neither a string nor a list of strings.
std::vector<std::string> command_words(const Tree& value) {
  if (const auto* program = value.get<std::string>()) return {*program};
  std::vector<std::string> words;
  if (const auto* items = value.get<Tree::Array>()) {
    for (const Tree& item : *items) {
      if (item.get<std::string>() == nullptr) return {};
      words.push_back(*item.get<std::string>());
    }
  }
  return words;
}

// The files in which the AWS clients look for `credential_process`.
std::vector<std::filesystem::path> aws_profile_files() {
  const char* home = std::getenv("HOME");
  std::array<char, 4096> buffer{};
  passwd entry{};
  passwd* user = nullptr;
  if (home == nullptr) ::getpwuid_r(::getuid(), &entry, buffer.data(), buffer.size(), &user);
  if (home == nullptr) home = user != nullptr ? user->pw_dir : "";
  std::vector<std::string> names{"~/.aws/config", "~/.aws/credentials"};
  for (const char* variable : {"AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"}) {
    if (const char* name = std::getenv(variable); name != nullptr && *name != '\0') names.emplace_back(name);
  }
  std::vector<std::filesystem::path> found;
  for (const std::string& name : names) {
    std::error_code unreadable;
    found.push_back(std::filesystem::absolute(name.starts_with("~/") ? home + name.substr(1) : name, unreadable));
  }
  return found;
}

// `output` is a file or a directory.
Denial check_output(const std::filesystem::path& output) {
  for (const std::filesystem::path& file : aws_profile_files()) {
    if (is_within(output, file) || is_within(output, file.parent_path()))
      return fmt::format("the connector could write to `{}`, whose AWS profiles can run commands; use another path", file.string());
  }
  return std::nullopt;
}

class PluginRestrictions {
 public:
  PluginRestrictions(const AllowList& allowed, std::string table, std::vector<Finding>& findings)
      : allowed_(allowed), table_(std::move(table)), findings_(findings) {}

  // Checks the keys that the plugin's schema marks as paths, as commands, or as reserved for connector files.
  void paths(const Tree& value, const boost::json::value& schema, const std::string& name) {
    if (subschema(schema, "x-sluice-file-only") == true && !is_empty_value(value))
      report(value, name, "this key is allowed only in connector files, because it can change which code runs");
    if (subschema(schema, "format") == "sluice-command" && !is_empty_value(value))
      report(value, name, check_command(allowed_, command_words(value)));
    if (const auto* table = value.get<Tree::Table>()) {
      for (const TreeMember& member : *table) {
        const boost::json::value& named = subschema(subschema(schema, "properties"), member.key);
        paths(member.value, named.is_null() ? subschema(schema, "additionalProperties") : named, member_path(name, member.key));
      }
    } else if (const auto* items = value.get<Tree::Array>()) {
      for (std::size_t i = 0; i < items->size(); ++i) paths((*items)[i], subschema(schema, "items"), item_path(name, i));
    } else if (const auto* path = value.get<std::string>(); path != nullptr && !path->empty()) {
      if (subschema(schema, "format") == "sluice-path") {
        // A connector only reads these, and runs no command from them.
        const bool is_input = name.ends_with("aws.file") || name.ends_with("credentials.file");
        const Denial denial = check_path(allowed_, *path);
        report(value, name, denial || is_input ? denial : check_output(*path));
      }
      if (subschema(schema, "format") == "sluice-path-pattern") report(value, name, check_glob(allowed_, *path));
    }
  }

  // These groups of librdkafka properties name files, libraries and shell commands.
  void kafka(const Tree& settings) {
    constexpr std::array kGroups{"ssl.", "sasl.", "https.", "plugin.", "offset.store."};
    for (const char* key : {"properties", "secret_properties"}) {
      const Tree* properties = settings.find(key);
      if (properties == nullptr || properties->get<Tree::Table>() == nullptr) continue;
      for (const TreeMember& member : *properties->get<Tree::Table>()) {
        if (std::ranges::none_of(kGroups, [&](const char* group) { return member.key.contains(group); })) continue;
        report(member.value, member.key, "this property is allowed only in connector files; use the `tls` and `sasl` tables");
      }
    }
    if (const Tree* sasl = settings.find("sasl"); sasl != nullptr && string_at(*sasl, "mechanism") == "GSSAPI")
      needs_ambient(*sasl, "`sasl.mechanism` to PLAIN or SCRAM");
    if (const Tree* sasl = settings.find("sasl"); sasl != nullptr && string_at(*sasl, "mechanism") == "AWS_MSK_IAM") s3(settings);
  }

  void postgres(const Tree& settings) {
    const std::string connection = string_at(settings, "connection");
    const bool is_uri = connection.starts_with("postgres://") || connection.starts_with("postgresql://");
    // Only the URI form has percent-encoding. An encoded separator must not end a value, so each parameter is decoded by itself.
    for (std::size_t start = 0; start < connection.size();) {
      const std::size_t end = is_uri ? std::min(connection.find('&', start), connection.size()) : connection.size();
      const std::string part = connection.substr(start, end - start);
      report(*settings.find("connection"), member_path(table_, "connection"),
             check_libpq_files(is_uri ? percent_decoded(part) : part, is_uri));
      start = end + 1;
    }
    // A password inside `connection` can be overridden there by an empty one, and libpq would then read ~/.pgpass.
    if (string_at(settings, "password").empty()) needs_ambient(settings, "`password`");
  }

  void s3(const Tree& settings) {
    for (const char* table : {"aws", "credentials"}) {
      const Tree* keys = settings.find(table);
      const auto is_set = [&](const char* key) { return keys != nullptr && !string_at(*keys, key).empty(); };
      // The connector refuses each of these in combination with another provider.
      if (is_set("access_key_id") || is_set("file") || is_set("web_identity_token_file")) return;
    }
    needs_ambient(settings, "`aws.access_key_id`, `aws.file` or `aws.web_identity_token_file`");
  }

  // pyiceberg's properties can select a profile, a role or signed requests.
  void iceberg(const Tree& settings) {
    const Tree* keys = settings.find("s3");
    if (keys == nullptr || string_at(*keys, "access_key_id").empty() || settings.find("properties") != nullptr)
      needs_ambient(settings, "`s3.access_key_id` and no `properties`");
  }

  void delta(const Tree& settings) {
    const std::string url = string_at(settings, "url");
    if (url.empty()) return;
    if (!url.starts_with("s3://")) {
      report(*settings.find("url"), member_path(table_, "url"), "only connector files can give a local URL; use `directory`");
    } else if (const Tree* keys = settings.find("s3"); keys == nullptr || string_at(*keys, "access_key_id").empty()) {
      needs_ambient(settings, "`s3.access_key_id`");
    }
  }

 private:
  [[nodiscard]] Denial check_libpq_files(const std::string& text, bool is_uri) const {
    constexpr const char* kSpace = " \t\n\v\f\r";
    for (const std::string_view key : {"passfile", "sslcert", "sslkey", "sslrootcert", "sslcrl", "sslcrldir", "sslkeylogfile", "service"}) {
      for (std::size_t at = text.find(key); at != std::string::npos; at = text.find(key, at + 1)) {
        const std::size_t equals = text.find_first_not_of(kSpace, at + key.size());
        if (equals == std::string::npos || text[equals] != '=') continue;
        if (key == "service") {
          if (!allowed_.ambient_credentials) return "`service` requires `definitions.allow_ambient_credentials` in sluice.toml";
          continue;
        }
        std::string path = text.substr(equals + 1);
        if (!is_uri) path = path.starts_with('\'') ? path.substr(1, path.find('\'', 1) - 1) : path.substr(0, path.find_first_of(kSpace));
        // A colon in sslkey selects an OpenSSL engine. The message omits the path, because the connection string is a secret.
        if (path.find_first_of("\\:") != std::string::npos || check_path(allowed_, path))
          return fmt::format("`{}` must be an absolute path in a directory of `definitions.allowed_paths`, without a backslash or colon",
                             key);
      }
    }
    return std::nullopt;
  }

  void needs_ambient(const Tree& at, std::string_view keys) {
    if (allowed_.ambient_credentials) return;
    report(at, table_,
           fmt::format(
               "the connector could use the daemon's own credentials; set {}, or `definitions.allow_ambient_credentials` in sluice.toml",
               keys));
  }

  void report(const Tree& at, std::string_view name, const Denial& denial) {
    if (!at.origin.derived_from.empty()) name = at.origin.derived_from;
    if (denial && findings_.size() < kFindingsMax) findings_.push_back(error_at(at.origin, fmt::format("`{}`: {}", name, *denial)));
  }

  const AllowList& allowed_;
  std::string table_;
  std::vector<Finding>& findings_;
};

}  // namespace

bool is_plugin_id(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '-'; });
}

void restrict_plugin_choice(const Tree& definition, std::vector<Finding>& findings) {
  if (const Tree* plugin = definition.find("plugin"); plugin != nullptr && !is_plugin_id(string_at(definition, "plugin")))
    findings.push_back(
        error_at(plugin->origin, "`plugin` must be an id from `sluice plugin list`; only connector files can use a path or a reference"));
  for (const char* key : {"type", "connector"}) {
    if (string_at(definition, key).contains("${"))
      findings.push_back(error_at(definition.find(key)->origin, fmt::format("`{}` must be a literal; it cannot be a reference", key)));
  }
}

void restrict_plugin_config(const AllowList& allowed, const PluginConnector& plugin, const Tree& settings, std::vector<Finding>& findings) {
  PluginRestrictions check(allowed, settings_table(settings.origin), findings);
  boost::system::error_code no_schema;
  check.paths(settings, boost::json::parse(plugin.config_schema_json, no_schema), settings_table(settings.origin));
  // The client libraries of these connectors reach the host in ways that a schema cannot describe.
  if (const Tree* signs = settings.find("sigv4"); plugin.id == "elasticsearch_sink" && signs != nullptr) {
    if (const bool* literal = signs->get<bool>(); literal == nullptr || *literal) check.s3(settings);
  }
  if (plugin.id == "iceberg_sink") check.iceberg(settings);
  if (plugin.id == "delta_sink") check.delta(settings);
  if (plugin.id.starts_with("kafka_")) check.kafka(settings);
  if (plugin.id.starts_with("postgres_")) check.postgres(settings);
  if (plugin.id.starts_with("s3_") && (settings.find("bucket") != nullptr || string_at(settings, "directory").empty())) check.s3(settings);
}

}  // namespace sluice::config
