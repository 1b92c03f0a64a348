// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/change/table_info.hpp>
#include <sluice/mirror/target.hpp>

namespace sluice::mirror {

// Updates TrackedTable::computed. Throws an error that holds the table if the source has changed the expression of a column that the target
// computes, and the target has not. Either side may be migrated first. `was_altered` says that the target has a new revision.
void track_computed_columns(TrackedTable& table, const cdc::TableInfo& info, Target& target, bool was_altered);

}  // namespace sluice::mirror
