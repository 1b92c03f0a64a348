// SPDX-License-Identifier: Apache-2.0
// `sluice reload` and `sluice connector purge`.
#pragma once

#include <string>

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

// Exits with kConfigInvalid if a definition is invalid, and with kFailure if a change could not be applied.
[[nodiscard]] Result<ExitCode> reload_connectors(const Console& console, const ServerOptions& server, bool dry_run, bool local);
[[nodiscard]] Result<ExitCode> connector_move(const Console& console, const ServerOptions& server, const std::string& key,
                                              const std::string& node);
// Only shows what would be deleted unless `confirmed` is set.
[[nodiscard]] Result<ExitCode> connector_purge(const Console& console, const ServerOptions& server, const std::string& key, bool confirmed);

}  // namespace sluice::app
