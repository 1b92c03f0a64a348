// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::pg_dump {

// Like dump_schema, but repeats the plugin's last dump if the database's catalog is unchanged. pg_dump takes several round trips for each
// table, and every stage of a move needs its output. Call it outside a transaction. [any thread]
[[nodiscard]] std::string current_dump(postgres::Connection& sql, const Context& context, const std::vector<std::string>& excluded);

}  // namespace sluice::pg_dump
