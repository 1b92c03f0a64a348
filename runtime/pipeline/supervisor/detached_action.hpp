// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/config/connector_config.hpp"
#include "runtime/pipeline/action_queue.hpp"
#include "runtime/plugin/plugin.hpp"

namespace sluice::pipeline {

// Runs a detached action on a new thread, with an instance that is never opened. The action is cancelled when the wait ends. A plugin
// that ignores the cancellation keeps its thread; after too many of those, the error is pipeline.busy.
[[nodiscard]] ActionResult run_detached(const std::shared_ptr<plugin::LoadedPlugin>& plugin, const config::ConnectorConfig& config,
                                        const plugin::ActionCall& call, const ActionWait& wait);
// The same for a step of a job. In a one-off job, a plugin fails for good where it would otherwise wait, as after a refused login.
[[nodiscard]] ActionResult run_detached_in_job(const std::shared_ptr<plugin::LoadedPlugin>& plugin, const config::ConnectorConfig& config,
                                               const plugin::ActionCall& call, const ActionWait& wait, bool is_one_off);

}  // namespace sluice::pipeline
