// SPDX-License-Identifier: Apache-2.0
// Internal to runtime/plugin/contract.
#pragma once

#include <sluice/abi/sink.h>
#include <sluice/abi/source.h>

#include "runtime/plugin/loaded_plugin.hpp"

namespace sluice::contract {

// As create_sink and create_source of the plugin, checked. The plugin outlives the instance.
[[nodiscard]] const sluice_sink* create_checked_sink(plugin::LoadedPlugin& plugin, std::uint32_t index, const sluice_host* host,
                                                     const sluice_outcome_writer* failure);
[[nodiscard]] const sluice_source* create_checked_source(plugin::LoadedPlugin& plugin, std::uint32_t index, const sluice_host* host,
                                                         const sluice_outcome_writer* failure);

}  // namespace sluice::contract
