// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "entry_store.hpp"

namespace sluice::mirror {

// Prepares the stored progress of a partition that the sink has been given. Call it in a transaction.
void prepare_partition(Workspace& work, EntryStore& store, const Assignment& part);
// Shows the tables of an earlier version of the sink that have had no event since.
void show_adopted_tables(Workspace& work);

}  // namespace sluice::mirror
