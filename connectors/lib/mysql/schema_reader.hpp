// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/mysql/connection.hpp"

namespace sluice::mysql {

// Describes a table of the current database. `with_database` adds notes on its other objects. The parent of a foreign key has a schema
// only if it is in another database.
[[nodiscard]] cutover::Table read_schema(Connection& sql, const std::string& name, bool with_database);
// What read_schema usually asks the server, for a ReadAhead.
[[nodiscard]] Statements schema_queries(const Connection& sql, const std::string& name);
// The part of that description which the result of SHOW CREATE TABLE holds.
[[nodiscard]] cutover::Table parse_create_table(Connection& sql, const std::string& name, std::string_view statement);

}  // namespace sluice::mysql
