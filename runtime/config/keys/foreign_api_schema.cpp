// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/keys/foreign_api_schema.hpp"

#include <fmt/format.h>

#include "runtime/base/host_port.hpp"
#include "runtime/config/keys/http_schema.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {

Schema connect_api_schema() {
  return {.name = "connect_api",
          .kind = Kind::kTable,
          .description = "[Kafka Connect's REST API](connect-api.md).",
          .members = {{.name = "address",
                       .description = "`host:port` to listen on; without it, the API is off. It uses `http.tls` and `http.api_keys`, "
                                      "and a non-loopback address requires both. The port is written to `<data_dir>/connect.port`.",
                       .judge = validate_http_address},
                      {.name = "worker",
                       .description = "The properties file of a Connect worker, for the default converters. It is read at startup. "
                                      "The daemon's `CONNECT_*` variables override it."}}};
}

std::string foreign_api_setting(const DaemonConfig& daemon, const std::string& path) {
  const auto found = daemon.settings.find(path);
  return found == daemon.settings.end() ? std::string() : found->second;
}

void check_foreign_api(const DaemonConfig& daemon, const Tree& file, const std::string& table, std::vector<Finding>& findings) {
  const std::string address = foreign_api_setting(daemon, table + ".address");
  const auto parts = split_host_port(address);
  const Tree* written = file.find(table)->find("address");
  if (!parts || written == nullptr) return;
  if (daemon.kafka)
    findings.push_back(error_at(written->origin, fmt::format("[{}] needs the embedded log; remove it on the Kafka back end", table)));
  if (is_loopback(parts->host) || (daemon.http.tls && !daemon.http.api_keys.empty())) return;
  findings.push_back(error_at(written->origin, fmt::format("`{}.address` is `{}`, which other machines could reach; add "
                                                           "[http.tls] and [[http.api_keys]], or use a loopback address",
                                                           table, address)));
}

}  // namespace sluice::config
