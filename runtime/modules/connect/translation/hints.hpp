// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include "runtime/base/schema.hpp"
#include "runtime/modules/connect/translation/keys.hpp"

namespace sluice::connect {

// Returns the schema of a connector's definition, with its plugin's settings under `plugin_config`.
using DefinitionSchema = std::function<const config::Schema&()>;

// Replaces the settings that a connector's message names with the keys of the class in `config`. If the message still advises a setting,
// appends how to change that. A second call changes nothing, so a node may translate another node's response.
[[nodiscard]] std::string in_connect_terms(std::string message, const Properties& config, const DefinitionSchema& schema);

}  // namespace sluice::connect
