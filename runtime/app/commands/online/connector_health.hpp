// SPDX-License-Identifier: Apache-2.0
// A connector's health as the daemon reports it, and the command that acknowledges its conditions.
#pragma once

#include <optional>
#include <string>

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"
#include "runtime/pipeline/health/health.hpp"

namespace sluice::app {

// `connector` is a status, an explanation or a row of the connector list, from any release.
[[nodiscard]] pipeline::HealthReport reported_health(const boost::json::value& connector);

// The cause of the health if it is a problem, or empty. A pause is no problem, and neither is a start without an error.
[[nodiscard]] std::string current_problem(const boost::json::value& connector);

// Without a code, acknowledges all lasting conditions.
[[nodiscard]] Result<ExitCode> connector_acknowledge(const Console& console, const ServerOptions& server, const std::string& key,
                                                     const std::optional<std::string>& code);

[[nodiscard]] Result<ExitCode> connector_unblock(const Console& console, const ServerOptions& server, const std::string& key);

}  // namespace sluice::app
