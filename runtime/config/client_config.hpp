// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>

#include "runtime/config/loader.hpp"

namespace sluice::config {

// Loads sluice.toml for a command that needs to find the daemon. Leaves out `http.api_keys`, [cluster], [backend] and [definitions], which
// may refer to secrets that only the daemon can read.
[[nodiscard]] Result<DaemonConfig> load_client_config(const std::filesystem::path& file, const Environment& environment,
                                                      const FurtherJobs& further = {});

}  // namespace sluice::config
