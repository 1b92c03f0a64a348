// SPDX-License-Identifier: Apache-2.0
// The tables of a connector that copies a database.
#pragma once

#include <string>
#include <vector>

#include "runtime/app/commands/online/online.hpp"

namespace sluice::app {

// Runs the action `snapshot` for each table in turn, and stops at the first error.
[[nodiscard]] Result<ExitCode> connector_snapshot(const Console& console, const ServerOptions& server, const std::string& key,
                                                  const std::vector<std::string>& tables);

// Lists every table of the connector.
[[nodiscard]] Result<ExitCode> connector_tables(const Console& console, const ServerOptions& server, const std::string& key);

// Prints how many tables of a status document have been found equal to their source, unless none has.
void print_equal_tables(const Console& console, const boost::json::value& status);

// Prints the tables of a status document that are not streaming. Returns whether there are any.
bool print_tables(const Console& console, const boost::json::value& status);

}  // namespace sluice::app
