// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/keys/registry_api_schema.hpp"

#include "runtime/config/keys/foreign_api_schema.hpp"
#include "runtime/config/keys/http_schema.hpp"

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
  return foreign_api_setting(daemon, "registry_api.address");
}

}  // namespace sluice::config
