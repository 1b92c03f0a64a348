// SPDX-License-Identifier: Apache-2.0
// The errors for the values that sql::check_fit finds. The fields need their Field::column.
#pragma once

#include "target_table.hpp"

namespace sluice::postgres {

// Throws RecordError, or ConnectorError if the sink `waits` for a wider column.
[[noreturn]] void reject_rounded(const TargetTable& table, const Field& field, bool waits);
// Throws RecordError for a value that the server would reject without naming its column. With `names_row`, the values are MySQL's, and the
// error has the row's key and a migration. Otherwise only text that is too long counts.
void reject_out_of_range(const TargetTable& table, const RowChange& change, bool names_row);

}  // namespace sluice::postgres
