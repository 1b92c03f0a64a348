// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// The hint for a table that this error holds, or an empty text. `table` is the table that was being written. Both names are quoted.
[[nodiscard]] std::string cure_for(const SqlError& error, const std::string& table, const std::string& user);

}  // namespace sluice::postgres
