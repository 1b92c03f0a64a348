// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "runtime/app/ends/rule.hpp"
#include "runtime/config/daemon_config.hpp"

namespace sluice::app {

// For `check` and `doctor`: the mismatches of the files that the data directory does not refute. A daemon may be using the directory.
[[nodiscard]] std::vector<TopicMismatch> find_mismatches_offline(const config::DaemonConfig& daemon, JobEnds ends);

}  // namespace sluice::app
