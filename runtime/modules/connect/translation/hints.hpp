// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "runtime/modules/connect/translation/keys.hpp"

namespace sluice::connect {

// Replaces the settings that a connector's message names with the keys of the class in `config`.
[[nodiscard]] std::string in_connect_terms(std::string message, const Properties& config);

}  // namespace sluice::connect
