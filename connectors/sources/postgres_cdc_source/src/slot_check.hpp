// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/connector/resource_check.hpp>

#include "cdc_config.hpp"

namespace sluice::postgres {

// Reports the WAL that the slot retains, over a connection of its own. A slot that does not exist retains nothing.
[[nodiscard]] ResourceReport check_slot(const CdcConfig& config, const Context& context);

}  // namespace sluice::postgres
