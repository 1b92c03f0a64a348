// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "runtime/base/schema.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

// Accepts a host:port that the daemon can listen on.
[[nodiscard]] std::optional<std::string> validate_http_address(const Tree& value);

[[nodiscard]] Schema http_schema();
// The key that every listener has.
[[nodiscard]] Schema anonymous_role_schema();

// Checks the rules that involve several keys. `table` is [http] after validation, with defaults.
void check_http(const DaemonConfig& daemon, const Tree& table, std::vector<Finding>& findings);

}  // namespace sluice::config
