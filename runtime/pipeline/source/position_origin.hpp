// SPDX-License-Identifier: Apache-2.0
// Remembers which server a source's position belongs to. See docs/adr/0097-position-origin.md. The calls block.
#pragma once

#include <optional>

#include "runtime/config/connector_config.hpp"
#include "runtime/plugin/outcome.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

// Returns the reason why the source must not open, or else stores its configured origin. The caller has fenced the previous owner.
[[nodiscard]] std::optional<plugin::Outcome> check_origin(const store::Store& store, const config::ConnectorConfig& config);

// Declares that the stored position belongs to the configured origin. The source's first topic must exist.
[[nodiscard]] Result<void> adopt_origin(const store::Store& store, const config::ConnectorConfig& config);

}  // namespace sluice::pipeline
