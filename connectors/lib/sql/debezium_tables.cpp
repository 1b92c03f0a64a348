// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/debezium_tables.hpp"

#include <fmt/format.h>

#include <sluice/outcome.hpp>

namespace sluice::sql {

void DebeziumTables::note(const ChangeEvent& event, std::string_view columns) {
  const std::string name = fmt::format("{}{}{}", event.schema, event.schema.empty() ? "" : ".", event.table);
  const std::string_view database = event.envelope["source"]["db"].text();
  Seen& seen = tables_[name];
  if (seen.columns.empty()) seen = {.database = std::string(database), .columns = std::string(columns)};
  if (seen.database != database) {
    if (!settings_.apply_truncates) return;
    throw ConfigError(
        "/mode",
        fmt::format("the databases {} and {} both have a table {}, and its rows would overwrite each other", seen.database, database, name),
        R"(Give each database its own sink, or add the transform { type = "add_fields", copy = { "source.schema" = "source.db" } }. )"
        "To merge the tables, set `apply_truncates = false`.");
  }
  if (seen.columns == columns) return;
  seen.columns = columns;
  context_.set_condition(
      {.code = "mirror.columns_changed",
       .subject = name,
       .text = fmt::format("the columns of table {} have changed at the source, and Debezium sends no events for its existing rows", name),
       .hint = "If the migration renamed, converted or filled a column, repeat that at the target or take a snapshot of the "
               "table. Then restart the connector to clear this warning."});
}

}  // namespace sluice::sql
