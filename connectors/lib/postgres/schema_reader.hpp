// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// Describes a table from the catalog. `with_schema` adds notes on the other objects of its schema. Throws RecordError if there is no such
// table.
[[nodiscard]] cutover::Table read_schema(Connection& sql, const cutover::TableName& name, bool with_schema);

}  // namespace sluice::postgres
