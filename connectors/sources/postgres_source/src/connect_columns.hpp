// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "connectors/lib/debezium/column.hpp"
#include "connectors/lib/postgres/row_format.hpp"
#include "polling_config.hpp"

namespace sluice::postgres {

// The type that Kafka Connect's JDBC source gives the column. Nothing if it has none.
[[nodiscard]] std::optional<debezium::Column> connect_column(const SourceColumn& column, bool is_enum, NumericMapping mapping);

}  // namespace sluice::postgres
