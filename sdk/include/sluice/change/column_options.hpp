// SPDX-License-Identifier: Apache-2.0
// What a SQL sink needs beyond a table's description to create columns as Kafka Connect's JDBC sinks do.
#pragma once

#include <string_view>

namespace sluice::cdc {

// A JSON array with an object for each column of kTableSchemaHeader. Its optional members are `default`, which is written like a value of
// the row, and `postgres_type`, the OID of a type that the description cannot name.
inline constexpr std::string_view kColumnOptionsHeader = "sluice.column_options";

}  // namespace sluice::cdc
