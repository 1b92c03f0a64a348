// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <stop_token>
#include <string>
#include <vector>

#include <boost/json/value.hpp>

#include "core/base/result.hpp"

namespace sluice::app {

// Runs `sluice copy --json` with these arguments, since a process can run only one job. Returns its result or its error.
// Its output goes to files in `directory`.
[[nodiscard]] Result<boost::json::value> run_child_copy(std::vector<std::string> arguments, const std::filesystem::path& directory,
                                                        const std::stop_token& stop);
// The arguments with which run_child_copy() repeats this process's command.
[[nodiscard]] std::vector<std::string> own_copy_arguments();

}  // namespace sluice::app
