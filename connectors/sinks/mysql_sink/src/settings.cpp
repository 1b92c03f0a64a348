// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <sluice/name_template.hpp>

namespace sluice::mysql_sink {

void Settings::bind(Binding<Settings>& b) {
  bind_login(b, "Database that has the target tables.");
  b.optional<std::string>(
      "table", &Settings::table, "", {.min = 0, .max = 64},
      "Target table, unquoted. Defaults to the event's table in `cdc` mode, else to the topic name. A template, except in `cdc` mode.");
  b.normalize([](Settings& settings) { settings.derive(); });
  b.optional<Mode>("mode", &Settings::mode, Mode::kInsert,
                   "Insert each record, upsert or update it by key, or apply it as a change event.");
  b.optional<std::vector<std::string>>("key_columns", &Settings::key_columns, {},
                                       "Columns of the unique index to upsert by. Defaults to the primary key.");
  b.optional<std::string>("payload_column", &Settings::payload_column, "",
                          "Store the whole payload in this column instead of mapping fields to columns.");
  bind_table_key(b, kCreateTables, "Create missing tables and columns. In `cdc` mode, also follow the source's schema changes.");
  bind_description(b);
  b.optional<bool>("drop_columns", &Settings::drop_columns, true, "With `create_tables`, drop a column that the source has dropped.");
  bind_table_key(b, kIgnoreUnknownFields, "Drop fields that have no column.");
  bind_table_key(b, kApplyTruncates, "Let truncate events and snapshots remove rows. Turn it off to merge several source tables into one.");
  bind_table_key(b, kKeepExistingRows, kKeepExistingRowsDescription);
  b.optional<std::string>("offsets_table", &Settings::offsets_table, "sluice_offsets", {.min = 1, .max = 64},
                          "Table that stores the sink's offsets. Created if missing.");
  bind_transport(b);
}

void Settings::validate() const {
  validate_connection();
  validate_mode();
  validate_names();
  NameTemplate::refuse("/database", database);
  if (mode != Mode::kUpsert && !key_columns.empty()) throw ConfigError("/key_columns", "`key_columns` only applies in upsert mode");
  if (table == offsets_table) throw ConfigError("/table", "`table` and `offsets_table` must differ");
}

}  // namespace sluice::mysql_sink
