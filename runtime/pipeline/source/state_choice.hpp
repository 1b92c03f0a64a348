// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "runtime/config/connector_config.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

enum class StateChoice : std::uint8_t {
  kKeep,   // the position is valid at the configured origin
  kReset,  // the source starts over; its records and counters stay
};

// Sets `needs_restart` if a running source must start again, which may also be so after a failure. Repeating the call is safe. Blocks.
[[nodiscard]] Result<void> choose_state(const store::Store& store, const config::ConnectorConfig& config, Epoch placement,
                                        StateChoice choice, bool& needs_restart);

// Call it before discarding a source's position. postgres_cdc_source reuses a slot only with a state or a claim in its secret state, and
// releases before 0.5 stored no claim.
[[nodiscard]] Result<void> keep_slot_claim(const store::Store& store, const config::ConnectorConfig& config);

}  // namespace sluice::pipeline
