// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/keys/definitions_schema.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <sluice/duration.hpp>

#include "runtime/base/files.hpp"
#include "runtime/base/host_port.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/restrictions/allow_list.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

std::optional<std::string> validate_provider_token(const Tree& value) {
  if (std::ranges::all_of(std::get<std::string>(value.value), [](char c) { return c > ' ' && c <= '~'; })) return std::nullopt;
  return "must be printable ASCII without spaces";
}

std::optional<std::string> validate_provider_url(const Tree& value) {
  const auto& url = std::get<std::string>(value.value);
  if (url.starts_with("http://") || url.starts_with("https://")) return validate_provider_token(value);
  return "must start with http:// or https://";
}

std::optional<std::string> validate_json_pointer(const Tree& value) {
  const auto& pointer = std::get<std::string>(value.value);
  if (pointer.empty() || pointer.starts_with('/')) return std::nullopt;
  return "must be a JSON pointer, such as /data/connectors";
}

bool is_remote_plaintext(std::string_view url) {
  if (!url.starts_with("http://")) return false;
  url.remove_prefix(url.find("//") + 2);
  url = url.substr(0, url.find_first_of("/?#"));
  const auto address = split_host_port(url.substr(url.rfind('@') + 1));
  return !address || !is_loopback(address->host);
}

Schema provider_schema() {
  return {.name = "provider",
          .kind = Kind::kTable,
          .members = {
              {.name = "url",
               .description = "URL that returns connector definitions as JSON. Redirects are not followed, and a one-off "
                              "job does not poll it.",
               .default_note = "no provider",
               .judge = validate_provider_url},
              {.name = "token", .description = "Bearer token for the provider.", .is_secret = true, .judge = validate_provider_token},
              {.name = "ca_file", .description = "PEM file of CA certificates to trust instead of the system's.", .judge = judge_not_empty},
              {.name = "interval",
               .kind = Kind::kDuration,
               .description = "Time between polls.",
               .default_toml = "\"30s\"",
               .minimum = 100,
               .maximum = 86'400'000},
              {.name = "timeout",
               .kind = Kind::kDuration,
               .description = "Time limit of one request.",
               .default_toml = "\"10s\"",
               .minimum = 100,
               .maximum = 300'000},
              {.name = "list_pointer",
               .description = "JSON pointer to the array of connectors in the response.",
               .default_note = "the whole response",
               .judge = validate_json_pointer},
              {.name = "item_pointer",
               .description = "JSON pointer to the definition in each item of that array.",
               .default_note = "the whole item",
               .judge = validate_json_pointer}}};
}

std::optional<ProviderConfig> bind_provider(const Tree& table, const std::filesystem::path& directory) {
  const auto text = [&](std::string_view key) { return string_at(table, key); };
  if (text("url").empty()) return std::nullopt;
  return ProviderConfig{.url = text("url"),
                        .token = text("token"),
                        .ca_file = text("ca_file").empty() ? std::filesystem::path() : directory / text("ca_file"),
                        .interval = parse_duration(text("interval")).value_or(Duration()),
                        .timeout = parse_duration(text("timeout")).value_or(Duration()),
                        .list_pointer = text("list_pointer"),
                        .item_pointer = text("item_pointer")};
}

// A sink that could write to these paths could install a connector file or a plugin, and so escape the allow-list.
void refuse_daemon_paths(const std::filesystem::path& allowed, const DaemonConfig& daemon, const Origin& origin,
                         std::vector<Finding>& findings) {
  const std::filesystem::path bin = files::own_program().value_or("").parent_path();
  std::vector<std::filesystem::path> own{daemon.file,
                                         daemon.connectors_dir,
                                         daemon.runtime_dir,
                                         daemon.data_dir,
                                         bin,
                                         bin / "plugins",
                                         bin / "../plugins",
                                         bin / "../lib/sluice/plugins",
                                         "/usr/lib/sluice/plugins",
                                         bin / "../share/sluice/python",
                                         daemon.plugin_python,
                                         daemon.secrets_key_file};
  if (daemon.data_dir.is_absolute() && is_within(daemon.data_dir, allowed)) own.push_back(allowed);
  own.insert(own.end(), daemon.job_paths.begin(), daemon.job_paths.end());
  for (const std::filesystem::path& path : daemon.job_paths) {
    if (is_within(path.parent_path() / kJobDataDirectory, allowed)) own.push_back(allowed);
  }
  own.insert(own.end(), daemon.plugin_path.begin(), daemon.plugin_path.end());
  const auto exposed = std::ranges::find_if(own, [&](const auto& path) { return path.is_absolute() && is_within(allowed, path); });
  if (exposed == own.end()) return;
  findings.push_back(error_at(
      origin,
      fmt::format("`definitions.allowed_paths` includes {}, which belongs to the daemon; allow a separate directory", exposed->string())));
}

}  // namespace

Schema definitions_schema() {
  const Schema item{.judge = judge_not_empty};
  return {.name = "definitions",
          .kind = Kind::kTable,
          .description =
              "Connectors that come from [the API or a provider](../guides/managing-connectors.md). Connector files are not restricted.",
          .members = {{.name = "allowed_paths",
                       .kind = Kind::kArray,
                       .description = "Directories whose files they may read and write.",
                       .default_toml = "[]",
                       .minimum = 0,
                       .maximum = 256,
                       .members = {item}},
                      {.name = "allowed_env",
                       .kind = Kind::kArray,
                       .description = "Environment variables that they may reference. `*` is a wildcard, which never matches `SLUICE_…`.",
                       .default_toml = "[]",
                       .minimum = 0,
                       .maximum = 256,
                       .members = {item}},
                      {.name = "allowed_commands",
                       .kind = Kind::kArray,
                       .description = "Commands that they may run. Each is an array of an absolute program and all its arguments.",
                       .default_toml = "[]",
                       .minimum = 0,
                       .maximum = 256,
                       .members = {{.kind = Kind::kArray, .minimum = 1, .maximum = 256, .members = {item}}}},
                      {.name = "allow_ambient_credentials",
                       .kind = Kind::kBool,
                       .description = "Let them use the daemon's own credentials, such as `AWS_ACCESS_KEY_ID` and `~/.pgpass`.",
                       .default_toml = "false"},
                      provider_schema()}};
}

DefinitionsConfig bind_definitions(const Tree& table, const DaemonConfig& daemon, std::vector<Finding>& findings) {
  const std::filesystem::path directory = daemon.file.parent_path();
  DefinitionsConfig out{.provider = bind_provider(*table.find("provider"), directory)};
  for (const Tree& item : std::get<Tree::Array>(table.find("allowed_paths")->value)) {
    out.allowed.directories.push_back((directory / std::get<std::string>(item.value)).lexically_normal());
    refuse_daemon_paths(out.allowed.directories.back(), daemon, item.origin, findings);
  }
  for (const Tree& item : std::get<Tree::Array>(table.find("allowed_env")->value))
    out.allowed.variables.push_back(std::get<std::string>(item.value));
  for (const Tree& item : std::get<Tree::Array>(table.find("allowed_commands")->value)) {
    std::vector<std::string>& command = out.allowed.commands.emplace_back();
    for (const Tree& word : std::get<Tree::Array>(item.value)) command.push_back(std::get<std::string>(word.value));
    if (const Denial denial = check_command_entry(out.allowed, command))
      findings.push_back(error_at(item.origin, fmt::format("`definitions.allowed_commands`: {}", *denial)));
  }
  out.allowed.ambient_credentials = std::get<bool>(table.find("allow_ambient_credentials")->value);
  if (out.provider && is_remote_plaintext(out.provider->url)) {
    findings.push_back({Severity::kWarning, table.find("provider")->find("url")->origin,
                        "`definitions.provider.url` is not encrypted, so anyone on the network path can define connectors; use https://"});
  }
  return out;
}

}  // namespace sluice::config
