// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/cdc/status_board.hpp"
#include "snapshot/snapshots.hpp"

namespace sluice::mysql_cdc {

// The tables' states and problems.
struct CaptureStatus {
  cdc::StatusBoard::Conditions conditions;
  cdc::StatusBoard::Tables tables;

  // `snapshots` may be null. `lags_ms` has the tables that have had changes lately.
  [[nodiscard]] static CaptureStatus of(const CaptureParts& parts, const Snapshots* snapshots,
                                        const std::map<TableName, std::int64_t>& lags_ms);
};

}  // namespace sluice::mysql_cdc
