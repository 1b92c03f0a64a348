// SPDX-License-Identifier: Apache-2.0
// What the SQL sinks need to know about a row's origin. Only these functions read the origin flags of RowChange.
#pragma once

#include <string>

#include <sluice/change/table_info.hpp>
#include <sluice/mirror/row_change.hpp>

namespace sluice::sql {

// The row's strings are spelled as a database source spells its values.
[[nodiscard]] inline bool has_database_text(const mirror::RowChange& change) {
  return change.has_postgres_text || !change.source_columns.empty();
}

// `source_columns` lists the table's columns with their exact types, and not only the types of a Debezium event's fields.
[[nodiscard]] inline bool has_source_table(const mirror::RowChange& change) {
  return !change.source_columns.empty() && !change.is_debezium;
}

[[nodiscard]] inline bool has_debezium_schema(const mirror::RowChange& change) {
  return change.is_debezium;
}

// An input format has converted the event's values.
[[nodiscard]] inline bool is_converted(const mirror::RowChange& change) {
  return change.is_debezium || change.has_postgres_text;
}

// An event whose values can be finer than its types say.
[[nodiscard]] inline bool lacks_exact_types(const mirror::RowChange& change) {
  return change.needs_value_check;
}

[[nodiscard]] inline bool is_from_mysql(const mirror::RowChange& change) {
  return change.is_from_mysql || change.source_columns.find(std::string("[\"").append(cdc::kMysqlTypePrefix)) != std::string_view::npos;
}

}  // namespace sluice::sql
