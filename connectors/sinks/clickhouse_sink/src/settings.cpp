// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <chrono>

#include <sluice/mirror/table_target.hpp>

namespace sluice::clickhouse_sink {

void Settings::bind(Binding<Settings>& b) {
  b.required<std::string>("url", &Settings::url, {.min = 1, .max = 2048}, "URL of the HTTP interface, usually on port 8123 or 8443.");
  b.optional("database", &Settings::database, "default", {.min = 1, .max = 255}, "Database name.");
  b.required("table", &Settings::table, {.min = 1, .max = 255}, "Name template of the table, without quotes or database.");
  b.optional("mode", &Settings::mode, Mode::kInsert, "Insert each record as a row, or apply it as a change event.");
  b.optional("id_column", &Settings::id_column, "", {.min = 0, .max = 255},
             "String column that receives the record's position in the log, for deduplication. Your own table must be a ReplacingMergeTree "
             "whose sorting key ends with it.");
  bind_table_key(b, kIgnoreUnknownFields, "Drop fields that have no column, instead of dead-lettering the record.");
  b.optional("truncate_decimals", &Settings::truncate_decimals, false,
             "Drop the digits beyond a decimal column's scale, instead of dead-lettering the record.");
  b.optional("truncate_times", &Settings::truncate_times, false, "Accept times that are more precise than their column without a warning.");
  bind_table_key(b, kAllowApproximation,
                 "Let a column that you created round a float, or cut a time with a warning, instead of dead-lettering the record.");
  b.optional("insert_rows", &Settings::insert_rows, 5000, {1, 1'000'000},
             "Insert at once when this many rows are waiting. Keep it at most half of `batching.max_unacked_records`.");
  b.optional("insert_interval", &Settings::insert_interval, std::chrono::seconds(1), {Duration{0}, std::chrono::minutes(1)},
             "Minimum time between consecutive smaller inserts.");
  b.optional("settings", &Settings::settings, {}, {.min = 0, .max = 64}, "ClickHouse settings for each INSERT, such as `insert_quorum`.");
  bind_table_key(b, kApplyTruncates,
                 "In `cdc` mode, let truncate events and snapshots remove rows. Turn it off to merge several source tables into one.");
  bind_table_key(b, kCreateTables, "Create missing tables and columns, and widen columns.");
  bind_table_key(b, kKeepExistingRows, kKeepExistingRowsDescription);
  bind_table_key(b, kFollowMigrations, "In `cdc` mode, rename and drop columns, and rename tables, as the source does.");
  bind_table_key(
      b, kNativeTypes,
      "Give new tables native types, keep the original of a value that does not fit, and accept a longer sorting key. A table created "
      "without this never gets them. It has String for nested values and for decimals without a precision, encoded text for bytes, UUID "
      "for UUIDs, and Decimal(38, 18) for a widened integer. Its key is in column order, and all other columns are Nullable.");
  bind_table_key(b, kInferTypes, kInferTypesDescription);
  b.optional("row_views", &Settings::row_views, false,
             "Give the name of a new mirror or keyed table to a view of its current rows, and store them in `_sluice_versions_NAME`. A "
             "table from before edition 3 needs FINAL. To convert it, stop the job, run `RENAME TABLE NAME TO _sluice_versions_NAME`, drop "
             "the topic's view, and start the job. The view appears with the next change.");
  bind_table_key(b, kUnsignedIntegers, "Create `UInt64` instead of `Decimal(20, 0)` for MySQL's `BIGINT UNSIGNED`.");
  b.optional("checkpoint_table", &Settings::checkpoint_table, "sluice_checkpoints", {.min = 1, .max = 255},
             "Table for the mirror's state in `cdc` mode. The sink creates it if it is missing.");
  bind_gaps(b);
  b.optional("token", &Settings::token, Secret(), {.min = 0, .max = 16'384}, "Fixed bearer token, instead of a user and password.");
  bind_bulk_keys(b, 8 * kMiB, "payload_column");
}

void Settings::validate() const {
  validate_bulk("token", token);
  NameTemplate::refuse("/url", url);
  NameTemplate::refuse("/database", database);
  NameTemplate::refuse("/checkpoint_table", checkpoint_table);
  (void)table_template();
  validate_gaps();
  if (mode == Mode::kCdc) {
    mirror::validate_table_template("/table", table);
    if (!id_column.empty() || !text_field.empty()) throw ConfigError("/mode", "cdc mode allows neither id_column nor payload_column");
    if (table == checkpoint_table) throw ConfigError("/table", "table and checkpoint_table name the same table");
  }
  if (!id_column.empty() && id_column == text_field) throw ConfigError("/id_column", "id_column and payload_column name the same column");
  const auto reserve = [this](const std::string& name) {
    if (settings.contains(name)) throw ConfigError("/settings/" + name, "the sink sets " + name + " itself, so that no row is lost");
  };
  reserve(kTokenSetting);
  for (const auto& setting : kFixedSettings) reserve(setting.first);
}

}  // namespace sluice::clickhouse_sink
