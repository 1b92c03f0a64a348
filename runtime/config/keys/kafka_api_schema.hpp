// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <vector>

#include "runtime/base/schema.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

[[nodiscard]] Schema kafka_api_schema();

// `table` is [kafka_api] after validation, with defaults. `daemon` has all other tables. Returns nothing if the listener is off.
[[nodiscard]] std::optional<KafkaApiConfig> read_kafka_api(const DaemonConfig& daemon, const Tree& table, std::vector<Finding>& findings);

}  // namespace sluice::config
