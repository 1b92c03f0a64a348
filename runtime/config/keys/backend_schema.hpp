// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <optional>
#include <vector>

#include "runtime/base/schema.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

[[nodiscard]] Schema backend_schema();
// `daemon` is validated and has its defaults. Returns nothing for the embedded log.
[[nodiscard]] std::optional<KafkaConfig> read_backend(const Tree& daemon, const std::filesystem::path& file,
                                                      std::vector<Finding>& findings);
// Reports the settings of a connector that Kafka cannot honour. The schema's defaults must not be filled in yet.
void check_on_kafka(const KafkaConfig& kafka, const Tree& connector, std::vector<Finding>& findings);

}  // namespace sluice::config
