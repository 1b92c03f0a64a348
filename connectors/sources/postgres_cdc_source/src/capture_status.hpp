// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>

#include "connectors/lib/cdc/status_board.hpp"
#include "snapshot/snapshots.hpp"

namespace sluice::postgres {

// Shows the tables' states and problems in the connector's status. It outlives connections, so that a problem stays visible during an
// outage.
class CaptureStatus {
 public:
  struct View {
    const Observation& observation;
    const CdcState& state;
    const CdcState& stored;
    const Snapshots* snapshots = nullptr;
    std::map<Oid, std::int64_t> lags_ms = {};  // of the tables that have had changes lately
  };

  CaptureStatus(const CdcConfig& config, const Context& context) : config_(config), context_(context), board_(context) {}

  void show(const View& view);
  // Updates only these tables, so its cost does not depend on the number of the others.
  void show_lags(const Observation& observation, const std::map<Oid, std::int64_t>& lags_ms);
  // Empty if the table is not shown.
  [[nodiscard]] std::string state_of(const std::string& label) const { return board_.state_of(label); }

 private:
  using Conditions = cdc::StatusBoard::Conditions;

  [[nodiscard]] TableStatus describe(const View& view, Oid oid, Conditions& conditions) const;

  const CdcConfig& config_;
  const Context& context_;
  cdc::StatusBoard board_;
  std::set<std::string> logged_notes_;
};

}  // namespace sluice::postgres
