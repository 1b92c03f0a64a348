// SPDX-License-Identifier: Apache-2.0
// Lets several job files run by themselves in one directory.
#pragma once

#include <filesystem>
#include <string>

#include "runtime/config/daemon_config.hpp"

namespace sluice::config {

// Whether the daemon runs a job file that names no address. It then takes a free port if the default one is in use.
[[nodiscard]] bool accepts_any_port(const DaemonConfig& daemon);

// The file of a command without --config: sluice.toml, or else the only job file in the current directory.
[[nodiscard]] std::filesystem::path default_config_file();

// Continues the error for a missing configuration file with the job files beside it. Empty if there are none.
[[nodiscard]] std::string suggest_job_files(const std::filesystem::path& missing);

}  // namespace sluice::config
