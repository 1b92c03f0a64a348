// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::pg_dump {

// The newest pg_dump on PATH or in the directories of Debian's and Red Hat's packages. Throws RecordError if it is older than the server.
[[nodiscard]] std::string find_program(const postgres::Connection& sql, const Context& context);

// The pre-data and post-data sections of the connection's database, without the tables of these quoted names.
// Returns nothing if pg_dump cannot import `snapshot`, as behind a load balancer. An empty one stands for the present.
[[nodiscard]] std::optional<std::string> dump_schema(const postgres::Connection& sql, const Context& context,
                                                     const std::vector<std::string>& excluded, const std::string& snapshot);

}  // namespace sluice::pg_dump
