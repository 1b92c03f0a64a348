// SPDX-License-Identifier: Apache-2.0
// Lets a source without a state adapt to the tables that its sinks already have. See docs/internals/actions.md.
#pragma once

#include <functional>
#include <span>
#include <stop_token>
#include <string>

#include "runtime/config/connector_config.hpp"
#include "runtime/plugin/outcome.hpp"
#include "runtime/plugin/plugin.hpp"

namespace sluice::pipeline {

inline constexpr const char* kMatchTablesAction = "match_tables";

using LoadConnector = std::function<Result<std::shared_ptr<plugin::LoadedPlugin>>(const config::ConnectorConfig&)>;

// Returns the plugin settings with which to open a source that has kMatchTablesAction. `sinks` may include those of other sources.
// The failure of a sink is transient, because the sink reports its own errors. Blocks.
[[nodiscard]] plugin::CallResult<std::string> match_existing_tables(const config::ConnectorConfig& source,
                                                                    std::span<const config::ConnectorConfig> sinks,
                                                                    const LoadConnector& load, const std::stop_token& stop);

}  // namespace sluice::pipeline
