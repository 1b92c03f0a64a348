// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/cdc/status_board.hpp"
#include "server/setup.hpp"
#include "snapshot/snapshots.hpp"

namespace sluice::mysql_cdc {

// The tables' states and problems.
struct CaptureStatus {
  cdc::StatusBoard::Conditions conditions;
  cdc::StatusBoard::Tables tables;

  void add(const std::vector<Advice>& advice);
  // `snapshots` may be null. `lags_ms` has the tables that have had changes lately.
  [[nodiscard]] static CaptureStatus of(const CaptureParts& parts, const Snapshots* snapshots,
                                        const std::map<TableName, std::int64_t>& lags_ms);
};

// Whether a table is being read, or waits for a read and is not held.
[[nodiscard]] bool has_snapshot_work(const CaptureParts& parts, const Snapshots& snapshots);

}  // namespace sluice::mysql_cdc
