// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include <sluice/change_event.hpp>

#include "catalog.hpp"
#include "change.hpp"

namespace sluice::clickhouse_sink {

// Appends the changes of an insert, update or delete event. `common` has the record, version, table and target. Throws RecordError if
// the event can never be stored, and TransientError if the table must be altered first.
void decode_row_event(const Settings& settings, const Table& table, const Record& record, const ChangeEvent& event, const Change& common,
                      std::vector<Change>& changes);

}  // namespace sluice::clickhouse_sink
