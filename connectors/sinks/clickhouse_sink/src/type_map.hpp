// SPDX-License-Identifier: Apache-2.0
// Maps the types of source columns to ClickHouse's.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/change/table_schema.hpp>

namespace sluice::clickhouse_sink {

// The type of a new column. It is String if no other type holds every value exactly.
[[nodiscard]] std::string new_column_type(const TableColumn& column);
// Removes Nullable and LowCardinality.
[[nodiscard]] std::string_view bare_type(std::string_view type);

// The type for a column outside the key that holds both its current values and those of `type`.
[[nodiscard]] std::string common_column_type(std::string_view current, const Type& type);

// The type that a column needs after its source has changed from `before` to `after`. That is `current` if it fits, and nothing if the
// stored values cannot be converted. `is_own`: the sink has chosen `current`.
[[nodiscard]] std::optional<std::string> changed_column_type(std::string_view current, const Type& before, const Type& after, bool is_own);

}  // namespace sluice::clickhouse_sink
