// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "workspace.hpp"

namespace sluice::mirror {

// Applies a bulk operation row by row to `table`, which is its changed table or that table's staging table. Returns false if the rows
// cannot be selected. A repeated transaction does not apply it again.
[[nodiscard]] bool write_bulk_rows(Workspace& work, const Table& table, const BulkOperation& operation);
// Makes write_bulk_rows return false for this BulkOperation::id if the transaction is repeated, unless it has already succeeded.
void give_up_bulk_rows(Workspace& work, const std::string& table, const std::string& id);

}  // namespace sluice::mirror
