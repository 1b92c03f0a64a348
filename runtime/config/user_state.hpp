// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>

#include "runtime/config/loader.hpp"

namespace sluice::config {

// $XDG_STATE_HOME, or its default below the home directory. The directory may not exist.
[[nodiscard]] Result<std::filesystem::path> user_state_directory(const Environment& environment);

}  // namespace sluice::config
