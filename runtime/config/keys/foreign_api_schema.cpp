// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/keys/foreign_api_schema.hpp"

#include <fmt/format.h>
#include <re2/re2.h>

#include "runtime/base/host_port.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/keys/http_schema.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

std::optional<std::string> validate_connect_worker(const Tree& value) {
  static const RE2 kUrl(R"(https?://[^\s/?#]+(/[^\s?#]*)?)");
  const auto& text = std::get<std::string>(value.value);
  if (!text.contains("://") || RE2::FullMatch(text, kUrl)) return std::nullopt;
  return "must be an http:// or https:// URL without a query, such as http://worker:8083";
}

}  // namespace

std::vector<Schema> foreign_listener_keys(std::string_view port_file) {
  return {{.name = "address",
           .description = fmt::format("`host:port` to listen on; without it, the API is off. A non-loopback address requires TLS and "
                                      "`http.api_keys`, or `anonymous_role`. The port is written to `<data_dir>/{}`.",
                                      port_file),
           .judge = validate_http_address},
          {.name = "tls",
           .kind = Kind::kBool,
           .description = "Use TLS, with the certificate in `http.tls`.",
           .default_note = "true if `http.tls` is set"},
          anonymous_role_schema()};
}

Schema connect_api_schema() {
  Schema table{.name = "connect_api",
               .kind = Kind::kTable,
               .description = "[Kafka Connect's REST API](connect-api.md).",
               .members = foreign_listener_keys("connect.port")};
  table.members.push_back({.name = "worker",
                           .description =
                               "The URL of a Kafka Connect worker, which runs the connectors that Sluice cannot. A path is read as "
                               "`worker_properties`, unless that is set.",
                           .judge = validate_connect_worker});
  table.members.push_back({.name = "worker_properties",
                           .description = "The properties file of a Connect worker, for the default converters. It is read at startup. "
                                          "The daemon's `CONNECT_*` variables override it."});
  return table;
}

std::string foreign_api_setting(const DaemonConfig& daemon, const std::string& path) {
  const auto found = daemon.settings.find(path);
  return found == daemon.settings.end() ? std::string() : found->second;
}

bool foreign_api_uses_tls(const DaemonConfig& daemon, const std::string& table) {
  return daemon.http.tls && daemon.settings.contains(table + ".address") && foreign_api_setting(daemon, table + ".tls") != "false";
}

std::string connect_worker_url(const DaemonConfig& daemon) {
  const std::string worker = foreign_api_setting(daemon, "connect_api.worker");
  return worker.contains("://") ? worker.substr(0, worker.find_last_not_of('/') + 1) : "";
}

std::string connect_worker_file(const DaemonConfig& daemon) {
  const std::string file = foreign_api_setting(daemon, "connect_api.worker_properties");
  return file.empty() && connect_worker_url(daemon).empty() ? foreign_api_setting(daemon, "connect_api.worker") : file;
}

void check_foreign_api(const DaemonConfig& daemon, const Tree& file, const std::string& table, std::vector<Finding>& findings) {
  const std::string address = foreign_api_setting(daemon, table + ".address");
  const auto parts = split_host_port(address);
  const Tree* written = file.find(table)->find("address");
  if (!parts || written == nullptr) return;
  if (daemon.kafka)
    findings.push_back(error_at(written->origin, fmt::format("[{}] needs the embedded log; remove it on the Kafka back end", table)));
  if (!daemon.http.tls && foreign_api_setting(daemon, table + ".tls") == "true")
    findings.push_back(error_at(written->origin, fmt::format("`{}.tls` requires a certificate in [http.tls]", table)));
  if (is_loopback(parts->host) || daemon.settings.contains(table + ".anonymous_role")) return;
  if (foreign_api_uses_tls(daemon, table) && !daemon.http.api_keys.empty()) return;
  findings.push_back(
      error_at(written->origin, fmt::format("`{0}.address` is `{1}`, which other machines could reach; add "
                                            "[http.tls] and [[http.api_keys]] and leave `{0}.tls` on, or use a loopback address. On a "
                                            "trusted network, set `{0}.anonymous_role` to serve clients without a login",
                                            table, address)));
}

}  // namespace sluice::config
