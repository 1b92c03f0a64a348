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

struct TableMatch {
  std::function<Result<std::shared_ptr<plugin::LoadedPlugin>>(const config::ConnectorConfig&)> load;
  std::stop_token stop;
  bool is_one_off = false;
};

// Returns the plugin settings with which to open a source that has kMatchTablesAction. `sinks` may include those of other sources.
// Except in a one-off job, the failure of a sink is transient, because a reload of the sink can cure it. Blocks.
[[nodiscard]] plugin::CallResult<std::string> match_existing_tables(const config::ConnectorConfig& source,
                                                                    std::span<const config::ConnectorConfig> sinks,
                                                                    const TableMatch& match);

}  // namespace sluice::pipeline
