// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/keys/registry_api_schema.hpp"

#include <fmt/format.h>

#include "runtime/base/host_port.hpp"
#include "runtime/config/keys/http_schema.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {

Schema registry_api_schema() {
  return {.name = "registry_api",
          .kind = Kind::kTable,
          .description = "The [schema registry](../guides/schema-registry.md), with Confluent's API.",
          .members = {{.name = "address",
                       .description = "`host:port` to listen on; without it, the registry is off. It uses `http.tls` and `http.api_keys`, "
                                      "and a non-loopback address requires both. The port is written to `<data_dir>/registry.port`.",
                       .judge = validate_http_address}}};
}

std::string registry_api_address(const DaemonConfig& daemon) {
  const auto found = daemon.settings.find("registry_api.address");
  return found == daemon.settings.end() ? std::string() : found->second;
}

void check_registry_api(const DaemonConfig& daemon, const Tree& file, std::vector<Finding>& findings) {
  const std::string address = registry_api_address(daemon);
  const auto parts = split_host_port(address);
  const Tree* written = file.find("registry_api")->find("address");
  if (!parts || written == nullptr) return;
  if (daemon.kafka) findings.push_back(error_at(written->origin, "[registry_api] needs the embedded log; remove it on the Kafka back end"));
  if (is_loopback(parts->host) || (daemon.http.tls && !daemon.http.api_keys.empty())) return;
  findings.push_back(error_at(written->origin, fmt::format("`registry_api.address` is `{}`, which other machines could reach; add "
                                                           "[http.tls] and [[http.api_keys]], or use a loopback address",
                                                           address)));
}

}  // namespace sluice::config
