// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// The name under which a mirror finds a source's table: in lower case if only that table exists, as after DDL without quotes, and it has
// the rows of no other source table. A table that a mirror has written keeps its place. An empty schema means the current one.
[[nodiscard]] std::string match_table_case(Connection& sql, const std::string& schema, const std::string& table);

}  // namespace sluice::postgres
