// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "runtime/base/schema.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

[[nodiscard]] Schema registry_api_schema();

// Empty if the schema registry is off.
[[nodiscard]] std::string registry_api_address(const DaemonConfig& daemon);

// `file` is sluice.toml after validation, with defaults.
void check_registry_api(const DaemonConfig& daemon, const Tree& file, std::vector<Finding>& findings);

}  // namespace sluice::config
