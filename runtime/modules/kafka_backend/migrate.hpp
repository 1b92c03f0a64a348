// SPDX-License-Identifier: Apache-2.0
// The Kafka topics must be absent or empty. The log must have no compacted records, and at most 4096 gaps in an imported topic. If a
// partition had deleted records or gaps, Kafka's own tools show lower offsets for it than Sluice does.
#pragma once

#include <filesystem>

#include "core/base/result.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

// `sluice migrate`
[[nodiscard]] Result<ExitCode> migrate_to_kafka(const Console& console, const std::filesystem::path& config_file);

}  // namespace sluice::app
