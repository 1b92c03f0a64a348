// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/connector/action.hpp>

#include "cdc_config.hpp"

namespace sluice::postgres {

// The source's side of the action `move`.
[[nodiscard]] std::string act_for_move(Connection& sql, const CdcConfig& config, const Context& context, const ActionRequest& request);
// The action `schema`. It also describes the selected tables that are not published.
[[nodiscard]] std::string describe_for_move(Connection& sql, const CdcConfig& config, const ActionRequest& request);

}  // namespace sluice::postgres
