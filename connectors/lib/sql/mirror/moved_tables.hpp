// SPDX-License-Identifier: Apache-2.0
// Marks the tables of Debezium's events that a change of the setting `schema` has left behind, until a snapshot has filled them.
#pragma once

#include <string>

#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "connectors/lib/sql/mirror/tracking.hpp"

namespace sluice::sql {

// Marks each source table that has another target now, unless the operator has moved its table too. It needs no transaction, and can be
// repeated.
void mark_moved_tables(Tracking& tracking, const SinkSettings& settings);

// The copy that has this mark.
[[nodiscard]] mirror::Copy moved_copy(const std::string& name, const SourceRow& row);

// The value of `row.refill` after a change event of that source table.
[[nodiscard]] SourceRow::Refill refill_after(const SourceRow& row, const Record& record, const RowChange& change);

}  // namespace sluice::sql
