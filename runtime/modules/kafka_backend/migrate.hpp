// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>

#include "core/base/result.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

// `sluice migrate`
[[nodiscard]] Result<ExitCode> migrate_to_kafka(const Console& console, const std::filesystem::path& config_file);

}  // namespace sluice::app
