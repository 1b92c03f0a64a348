// SPDX-License-Identifier: Apache-2.0
// The `[[transforms]]` and format keys of a connector file.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "runtime/config/secrets.hpp"
#include "runtime/transform/chain.hpp"

namespace sluice::config {

inline constexpr std::array kChainSettings{"input_format", "input_key_format", "transforms", "output_format", "output_key_format"};

// Returns the keys as JSON, or an empty string if none is set. Compiles the chain once to report errors with their position.
[[nodiscard]] std::string read_transforms(const Tree& connector, Secrets& secrets, std::vector<Finding>& findings);

// Returns the setting `event` as JSON, or an empty string if it is off. read_transforms() validates it.
[[nodiscard]] std::string event_setting(const Tree& connector);

// Refuses a router in a sink that names its destinations by the unrouted topic.
void check_routing_sink(const Tree& connector, std::string_view plugin_config_json, std::vector<Finding>& findings);

// Refuses the connector's steps that would miss a field of a MongoDB mirror, in BSON or in a declared column. A source is its own `source`.
void check_steps_on_documents(const Tree& connector, std::string_view source_config_json, std::vector<Finding>& findings);

// The connector must have transforms. Fails only if something changed since it was loaded, such as a schema file.
[[nodiscard]] Result<std::unique_ptr<transform::Chain>> make_chain(const ConnectorConfig& config);

}  // namespace sluice::config
