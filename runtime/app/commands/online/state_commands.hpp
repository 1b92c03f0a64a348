// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"
#include "runtime/pipeline/source/state_choice.hpp"

namespace sluice::app {

// `sluice state keep` and `sluice state reset`. If a standalone daemon is stopped, the command opens its log.
[[nodiscard]] Result<ExitCode> state_choose(const Console& console, const ServerOptions& server, const std::string& key,
                                            pipeline::StateChoice choice);

}  // namespace sluice::app
