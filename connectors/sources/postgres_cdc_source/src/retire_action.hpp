// SPDX-License-Identifier: Apache-2.0
// The action behind `sluice retire`. docs/reference/actions.md describes its arguments.
#pragma once

#include <string>

#include <sluice/connector/action.hpp>

#include "cdc_config.hpp"
#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

inline constexpr Action kRetire{"retire", "Drops the replication slot of a removed job, and its generated publication",
                                ActionKind::kDetached, true};

// Drops a slot only if the source's stored state proves that no other job has read it.
[[nodiscard]] std::string retire_slot(Connection& sql, const CdcConfig& config, const Context& context, const ActionRequest& request);

}  // namespace sluice::postgres
