// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>

#include "runtime/modules/kafka_api/import/command/java_properties.hpp"

namespace sluice::app {

// Reads the properties file of Kafka's tools, and returns its TLS and SASL settings under librdkafka's names. Names of librdkafka pass
// unchanged. All other settings are left out, so none can make the client join a group or create a topic. Errors: import.settings.
[[nodiscard]] Result<JavaProperties> read_client_settings(const std::filesystem::path& file);

}  // namespace sluice::app
