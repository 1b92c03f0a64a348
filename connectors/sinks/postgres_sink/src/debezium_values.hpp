// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <string>

#include "target_table.hpp"

namespace sluice::postgres {

// Debezium writes bit(1) as a boolean, and hstore as JSON. Replaced values point into `texts`.
void convert_debezium_values(const TargetTable& table, RowChange& change, std::deque<std::string>& texts);

}  // namespace sluice::postgres
