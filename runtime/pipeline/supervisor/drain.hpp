// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <set>
#include <string>
#include <vector>

#include "runtime/pipeline/supervisor/crew.hpp"

namespace sluice::pipeline {

// Stops the connectors within `timeout`, sources first. A plugin call that takes too long is cancelled, then abandoned. Joins the threads
// that ended and returns the keys of the connectors that still have one. Several threads may drain the same connector at once.
[[nodiscard]] std::set<std::string> drain(const std::vector<Crew>& crews, std::chrono::milliseconds timeout, const Clock& clock);

}  // namespace sluice::pipeline
