// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <functional>

#include "runtime/pipeline/supervisor/desired_state.hpp"
#include "runtime/store/store.hpp"

namespace sluice::app {

// `all` has the connectors of the files and those stored through the API.
using StoppedLogChange = std::function<Result<void>(const store::Store& store, const pipeline::DesiredState& all)>;

// Locks and opens the log of a stopped standalone node, and calls `change`. No connector starts. Returns false if there is no such log.
[[nodiscard]] Result<bool> change_stopped_log(const std::filesystem::path& config_file, const StoppedLogChange& change);

}  // namespace sluice::app
