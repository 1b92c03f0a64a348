// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>

#include "runtime/config/loader.hpp"

namespace sluice::config {

// Loads only `data_dir` and [http] without its keys, for a command that needs to find the daemon. The rest of sluice.toml may refer to
// secrets that only the daemon can read.
[[nodiscard]] Result<DaemonConfig> load_client_config(const std::filesystem::path& file, const Environment& environment);

}  // namespace sluice::config
