// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>

#include "runtime/app/commands/offline/offline.hpp"

namespace sluice::app {

// Builds and probes a project, and publishes it in the first directory of the plugin path, or else in this installation's.
[[nodiscard]] Result<ExitCode> plugin_install(const Console& console, const PluginPlaces& places, const std::filesystem::path& project);

}  // namespace sluice::app
