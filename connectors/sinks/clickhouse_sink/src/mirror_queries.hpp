// SPDX-License-Identifier: Apache-2.0
// Parts of the queries that find a mirror's rows. `objects` are JSON objects from numbered_object.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include <sluice/json_writer.hpp>

#include "mirror_tables.hpp"

namespace sluice::clickhouse_sink {

using ColumnNames = std::span<const std::string>;

[[nodiscard]] std::string quoted_columns(ColumnNames columns);
// The same for a result, in which bytes must be text. Such a column has no usable name.
[[nodiscard]] std::string selected_columns(const MirrorTable& table, ColumnNames columns);
// Adds the member _sluice_row to a JSON object.
[[nodiscard]] std::string numbered_object(std::string_view object, std::size_t number);

// The end of a query that has a key_condition.
[[nodiscard]] std::string_view key_settings(const MirrorTable& table);
// Conditions in which a null equals a null. The first two use the primary index.
[[nodiscard]] std::string key_condition(const MirrorTable& table, ColumnNames key, std::string_view objects);
[[nodiscard]] std::string after_key_condition(const MirrorTable& table, std::string_view cursor);
[[nodiscard]] std::string values_condition(const MirrorTable& table, ColumnNames columns, std::string_view objects);

// Selects the `columns` of the rows with these keys, oldest first, and then the object's number as _sluice_row.
[[nodiscard]] std::string lookup_query(const MirrorTable& table, std::string_view qualified_name, ColumnNames key, ColumnNames columns,
                                       std::string_view objects);
// Adds a selected value to the open object, as an event spells it.
void append_stored_member(const MirrorTable& table, const std::string& column, JsonValue value, JsonWriter& json);

}  // namespace sluice::clickhouse_sink
