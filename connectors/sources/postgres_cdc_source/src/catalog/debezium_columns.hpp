// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "catalog/table_definition.hpp"
#include "connectors/lib/debezium/column.hpp"

namespace sluice::postgres {

// Maps the types as Debezium does, and adds the present constraints and defaults, which the stream lacks. `ids` has the columns' attnums.
[[nodiscard]] std::vector<debezium::Column> debezium_columns(Connection& catalog, Oid table, const std::vector<SourceColumn>& columns,
                                                             const std::optional<Numbers>& ids);

}  // namespace sluice::postgres
