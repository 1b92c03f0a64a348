// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/keys/registry_api_schema.hpp"

#include "runtime/config/keys/foreign_api_schema.hpp"

namespace sluice::config {

Schema registry_api_schema() {
  return {.name = "registry_api",
          .kind = Kind::kTable,
          .description = "The [schema registry](../guides/schema-registry.md), with Confluent's API.",
          .members = foreign_listener_keys("registry.port")};
}

std::string registry_api_address(const DaemonConfig& daemon) {
  return foreign_api_setting(daemon, "registry_api.address");
}

}  // namespace sluice::config
