// SPDX-License-Identifier: Apache-2.0
// What the source database itself says about a mirror, whatever the connector has noticed.
#pragma once

#include <optional>
#include <vector>

#include "runtime/modules/mirror/commands/remote_mirror.hpp"

namespace sluice::app {

struct Survey {
  std::vector<MirroredTable> tables = {};    // those that the options select, captured or not
  std::vector<MirrorProblem> problems = {};  // reasons why the list may be incomplete
};

// A source database that is a replica, and lacks changes of its primary.
struct StaleReplica {
  MirrorProblem problem = {};
  bool is_stopped = false;  // if false, it lags
};

// Lists the tables from the database's catalog and from the connector.
[[nodiscard]] Result<Survey> survey_source(const RemoteMirror& mirror);

// Waits until a replica has the changes that its primary had at the time of the call, for at most the mirror's timeout.
[[nodiscard]] Result<std::optional<StaleReplica>> await_replica(const RemoteMirror& mirror);
// Does not wait, and ignores lag.
[[nodiscard]] Result<std::optional<StaleReplica>> find_stopped_replica(const RemoteMirror& mirror);

}  // namespace sluice::app
