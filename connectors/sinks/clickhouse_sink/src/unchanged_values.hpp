// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <span>

#include "change.hpp"
#include "connectors/lib/cdc/topic_tracker.hpp"
#include "server.hpp"

namespace sluice::clickhouse_sink {

// Completes the changes that lack TOAST values, from earlier changes or from the table. All changes have one target, and none truncates it.
// A change that an earlier attempt has stored becomes kNothing. If the old row is missing, the source table is marked incomplete.
void fill_unchanged_values(Server& server, cdc::TopicTracker& tracker, std::span<Change* const> changes);

}  // namespace sluice::clickhouse_sink
