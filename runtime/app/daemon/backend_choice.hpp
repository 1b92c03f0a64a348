// SPDX-License-Identifier: Apache-2.0
// Which back end holds the positions of a data directory.
#pragma once

#include <filesystem>

#include "core/base/result.hpp"
#include "runtime/config/daemon_config.hpp"

namespace sluice::app {

inline constexpr const char* kMigratedFile = "migrated-to-kafka";  // in the data directory

[[nodiscard]] bool has_embedded_log(const std::filesystem::path& data_dir);
// Refuses a back end that does not hold this data directory's positions.
[[nodiscard]] Result<void> check_backend_choice(const config::DaemonConfig& daemon);

}  // namespace sluice::app
