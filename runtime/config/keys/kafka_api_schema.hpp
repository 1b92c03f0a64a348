// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <vector>

#include "runtime/base/schema.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

[[nodiscard]] Schema kafka_api_schema();

// `file` is sluice.toml after validation, with defaults. `daemon` has all other tables. Returns nothing if there is no listener.
[[nodiscard]] std::optional<KafkaApiConfig> read_kafka_api(const DaemonConfig& daemon, const Tree& file, std::vector<Finding>& findings);

// Whether the daemon loads the certificate of [http.tls].
[[nodiscard]] bool serves_tls(const DaemonConfig& daemon);

// The address that clients of the listener are told for this node. Empty where the client's own choice applies.
[[nodiscard]] const std::string& own_advertised_address(const DaemonConfig& daemon, const KafkaListenerConfig& listener);

// The key that sets that address, for messages.
[[nodiscard]] std::string advertised_address_key(const DaemonConfig& daemon, const KafkaListenerConfig& listener);

}  // namespace sluice::config
