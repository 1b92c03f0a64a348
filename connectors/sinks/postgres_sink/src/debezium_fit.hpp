// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <string>

#include "target_table.hpp"

namespace sluice::postgres {

// Whether a column of this SQL type would round the number. False if the text is no number.
[[nodiscard]] bool rounds_number(std::string_view type, std::string_view text);

// Fits the values of a Debezium event to the target's columns. The event does not show the exact source types, so each value is checked.
// Replaced values point into `texts`. Throws ConnectorError if a column would round a value.
void fit_debezium_values(const TargetTable& table, bool allow_rounding, RowChange& change, std::deque<std::string>& texts);

}  // namespace sluice::postgres
