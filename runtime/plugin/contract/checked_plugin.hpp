// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "runtime/plugin/loaded_plugin.hpp"

namespace sluice::contract {

// The plugin behind a table that holds it to the rules of the interface which cost too much to be held always: what it is lent for a call
// it cannot reach afterwards, and the host's functions answer only where they may be called. The first breach fails the call, class fatal,
// with a sentence that names the functions. Every extension but sluice.async-complete/1 is offered; a library that needs that one is
// given back as it is. For `sluice run --check-plugins`. Any thread.
[[nodiscard]] std::shared_ptr<plugin::LoadedPlugin> hold_to_contract(std::shared_ptr<plugin::LoadedPlugin> plugin);

}  // namespace sluice::contract
