// SPDX-License-Identifier: Apache-2.0
// The command's part in giving a one-off copy of a database a single snapshot. The source starts over by itself; see ADR 131.
#pragma once

#include <string>

#include <boost/json/object.hpp>

#include "runtime/app/commands/copy/copy_watch.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"

namespace sluice::app {

struct SnapshotReport {
  boost::json::object json{};  // members for the command's --json
  std::string text{};          // follows the summary
  std::string warning{};
};

// Says whether the copied tables show one moment. It is empty unless the copy reads a database server once.
[[nodiscard]] SnapshotReport report_snapshot(const CopyJob& job, const CopyAttempt& attempt, const CopyOutcome& outcome);

// Fails if starting over could delete someone else's rows: the stored read is unfinished, and a table at the destination has more rows
// than the source has sent for it. Call it before the connectors start.
[[nodiscard]] Result<void> check_no_added_rows(const CopyJob& job, CopyEndpoints& endpoints, const store::Store& store);

}  // namespace sluice::app
