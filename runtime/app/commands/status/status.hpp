// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

// `sluice status`. Exits with kFailure if a node, a partition or a connector needs attention. An empty `job` means all.
[[nodiscard]] Result<ExitCode> show_status(const Console& console, ServerOptions server, const std::string& job);

}  // namespace sluice::app
