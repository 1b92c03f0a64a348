// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/change/table_info.hpp>

namespace sluice::cdc {

// Call before `applied` sees the record. At the first record after a failover, it prepares `applied` for the new server's positions.
// Returns true if the failover has discarded changes that were applied.
[[nodiscard]] bool follow_failover(const Record& record, const TableInfo& info, AppliedChanges& applied);

}  // namespace sluice::cdc
