// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/keys/http_schema.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "runtime/base/host_port.hpp"
#include "runtime/base/text.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

std::optional<std::string> validate_api_key(const Tree& value) {
  if (std::ranges::all_of(std::get<std::string>(value.value), [](char c) { return c > ' ' && c <= '~'; })) return std::nullopt;
  return "contains a space, a line break or a character that is not printable ASCII; generate a key with `openssl rand -hex 32`";
}

Schema http_tls_schema() {
  return {.name = "tls",
          .kind = Kind::kTable,
          .description = "HTTPS for `address`.",
          .members = {{.name = "cert_file",
                       .description = "PEM file with the certificate chain. Enables HTTPS on `address`. Reloaded when it changes.",
                       .judge = judge_not_empty},
                      {.name = "key_file",
                       .description = "PEM file with the unencrypted private key.",
                       .default_note = "`tls.cert_file`",
                       .judge = judge_not_empty}}};
}

Schema api_keys_schema() {
  const Schema key{
      .kind = Kind::kTable,
      .members = {
          {.name = "name", .description = "Identifies the key in the log.", .is_required = true, .maximum = 64, .judge = judge_topic_name},
          {.name = "role",
           .description = "`read_only`, `read_write` or `admin`.",
           .is_required = true,
           .choices = {"read_only", "read_write", "admin"}},
          {.name = "streams",
           .kind = Kind::kArray,
           .description = "Limits the key to the topics of these streams.",
           .default_note = "all streams",
           .minimum = 1,
           .maximum = 256,
           .members = {{.description = "A stream name.", .judge = judge_topic_name}}},
          {.name = "key",
           .description = "The secret, usually as ${file:/path} or ${env:NAME}.",
           .is_required = true,
           .is_secret = true,
           .minimum = 16,
           .maximum = 512,
           .judge = validate_api_key}}};
  return {.name = "api_keys",
          .kind = Kind::kArray,
          .description =
              "API keys, each with a `name`, a `role` (`read_only`, `read_write` or `admin`), a `key` of 16 to 512 characters and, "
              "optionally, the `streams` that it is limited to. If there are any, requests to `address` need one.",
          .default_toml = "[]",
          .minimum = 0,
          .maximum = 256,
          .members = {key}};
}

void check_unique_api_keys(const Tree& keys, std::vector<Finding>& findings) {
  for (const std::string_view field : {"name", "key"}) {
    std::set<std::string_view> seen;
    for (const Tree& entry : std::get<Tree::Array>(keys.value)) {
      const Tree* value = entry.find(field);
      if (value == nullptr || seen.insert(std::get<std::string>(value->value)).second) continue;
      findings.push_back(error_at(value->origin, fmt::format("two entries of `http.api_keys` have the same `{}`", field)));
    }
  }
}

void check_exposure(const HttpConfig& http, const Tree& table, std::vector<Finding>& findings) {
  const Tree& address = *table.find("address");
  const auto parts = split_host_port(http.address);
  if (!http.tcp || !parts) return;
  if (http.address == http.metrics_address && parts->port != 0) {
    findings.push_back(error_at(address.origin, "`http.address` and `http.metrics_address` must use different ports"));
  }
  if (is_loopback(parts->host) || table.find("anonymous_role") != nullptr) return;
  const auto report = [&](std::string_view missing, std::string_view needed) {
    findings.push_back(error_at(
        address.origin, fmt::format("`http.address` is `{}`, which other machines could reach without {}; add {} or use a loopback address",
                                    http.address, missing, needed)));
  };
  if (!http.tls) report("TLS", "[http.tls]");
  if (http.api_keys.empty()) report("an API key", "[[http.api_keys]]");
}

}  // namespace

std::optional<std::string> validate_http_address(const Tree& value) {
  const auto& text = std::get<std::string>(value.value);
  const auto address = split_host_port(text);
  if (address && address->port && (address->host == "localhost" || is_ip_address(address->host))) return std::nullopt;
  return fmt::format("is `{}`; it must be host:port with an IP address or localhost, such as 127.0.0.1:8090 or [::1]:8090",
                     clean_text(text, 100));
}

Schema anonymous_role_schema() {
  return {.name = "anonymous_role",
          .description = "Serve clients without a login, with this role. Anyone who can connect gets it.",
          .default_note = "none; `admin` on loopback without `http.api_keys`",
          .choices = {"read_only", "read_write", "admin"}};
}

Schema http_schema() {
  return {
      .name = "http",
      .kind = Kind::kTable,
      .description = "The HTTP server for health checks, metrics and the API that the CLI uses. See [Security](../guides/security.md).",
      .members = {
          {.name = "address",
           .description = "`host:port` to listen on. A non-loopback address requires `tls` and `api_keys`, or `anonymous_role`. Port 0 "
                          "takes any free port, "
                          "which is written to `<data_dir>/http.port`.",
           .default_toml = "\"127.0.0.1:8090\"",
           .judge = validate_http_address},
          {.name = "tcp",
           .kind = Kind::kBool,
           .description = "Listen on `address`. If false, only `socket` serves the API.",
           .default_toml = "true"},
          {.name = "socket",
           .description = "Path of a Unix socket that serves the same API without a key, created with mode 0660.",
           .default_note = "`<data_dir>/sluice.sock`",
           .judge = judge_socket_path},
          {.name = "metrics_address",
           .description = "`host:port` of a second listener for `/health`, `/ready` and `/metrics`, without TLS or keys. Its port is "
                          "written to `<data_dir>/metrics.port`.",
           .judge = validate_http_address},
          {.name = "allowed_hosts",
           .kind = Kind::kArray,
           .description = "Accepted `Host` header values in addition to `localhost`, `127.0.0.1`, `[::1]` and the certificate's names. "
                          "With `anonymous_role`, IP addresses and names without a dot are accepted too.",
           .default_toml = "[]",
           .minimum = 0,
           .maximum = 64,
           .members = {{.description = "A host name.", .judge = judge_host_name}}},
          {.name = "audit_records",
           .kind = Kind::kBool,
           .description = "Write an audit line for every request that appends records. Appends that a key may not make are always logged.",
           .default_toml = "false"},
          anonymous_role_schema(),
          http_tls_schema(),
          api_keys_schema(),
      }};
}

void check_http(const DaemonConfig& daemon, const Tree& table, std::vector<Finding>& findings) {
  const HttpConfig& http = daemon.http;
  check_exposure(http, table, findings);
  check_unique_api_keys(*table.find("api_keys"), findings);
  if (const Tree* key_file = table.find("tls")->find("key_file"); key_file != nullptr && !http.tls) {
    findings.push_back(error_at(key_file->origin, "`http.tls.key_file` requires `http.tls.cert_file`"));
  }
  const bool limits_anonymous = string_at(table, "anonymous_role").starts_with("read_");
  if (daemon.cluster && daemon.cluster->secret.empty() && (!http.tcp || !http.api_keys.empty() || limits_anonymous)) {
    findings.push_back(
        error_at(table.find(http.tcp ? "api_keys" : "tcp")->origin,
                 "`cluster.secret` is required when API access is restricted, because nodes forward API requests to each other"));
  }
}

}  // namespace sluice::config
