// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "runtime/base/schema.hpp"
#include "runtime/config/loader.hpp"

namespace sluice::config {

[[nodiscard]] Schema registry_api_schema();

// Empty if the schema registry is off.
[[nodiscard]] std::string registry_api_address(const DaemonConfig& daemon);

}  // namespace sluice::config
