// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// Describes a table from the catalog. `with_schema` adds notes on the other objects of its schema. Throws RecordError if there is no such
// table.
[[nodiscard]] cutover::Table read_schema(Connection& sql, const cutover::TableName& name, bool with_schema);

struct SchemaRequest {
  cutover::TableName name;
  bool with_schema = false;
};

// Like read_schema for each table, in at most three round trips.
[[nodiscard]] std::vector<cutover::Table> read_schemas(Connection& sql, const std::vector<SchemaRequest>& requests);

}  // namespace sluice::postgres
