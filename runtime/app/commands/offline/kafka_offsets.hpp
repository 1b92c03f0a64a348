// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "core/base/result.hpp"
#include "runtime/config/daemon_config.hpp"

namespace sluice::app {

// Keeps Kafka consumers from skipping new records after the data directory was rolled back, and the schema registry from
// reusing ids. Does nothing without [kafka_api] and [registry_api]. Returns the lines to print.
[[nodiscard]] Result<std::string> protect_kafka_offsets(const config::DaemonConfig& daemon);

}  // namespace sluice::app
