// SPDX-License-Identifier: Apache-2.0
// The tables of listeners that serve another product's HTTP API: [registry_api] and [connect_api].
#pragma once

#include <string>
#include <vector>

#include "runtime/base/schema.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

// `address`, `tls` and `anonymous_role`.
[[nodiscard]] std::vector<Schema> foreign_listener_keys(std::string_view port_file);
[[nodiscard]] Schema connect_api_schema();

// Returns a setting such as "connect_api.address", or an empty string.
[[nodiscard]] std::string foreign_api_setting(const DaemonConfig& daemon, const std::string& path);

[[nodiscard]] bool foreign_api_uses_tls(const DaemonConfig& daemon, const std::string& table);

// `connect_api.worker` without a final slash, or empty if it is not a URL.
[[nodiscard]] std::string connect_worker_url(const DaemonConfig& daemon);
// The worker's properties file, or empty.
[[nodiscard]] std::string connect_worker_file(const DaemonConfig& daemon);

// `file` is sluice.toml after validation, with defaults.
void check_foreign_api(const DaemonConfig& daemon, const Tree& file, const std::string& table, std::vector<Finding>& findings);

}  // namespace sluice::config
