// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <chrono>

namespace sluice::clickhouse_sink {

void Settings::bind(Binding<Settings>& b) {
  b.required<std::string>("url", &Settings::url, {.min = 1, .max = 2048}, "URL of the HTTP interface, usually on port 8123 or 8443.");
  b.optional("database", &Settings::database, "default", {.min = 1, .max = 255}, "Database name.");
  b.required("table", &Settings::table, {.min = 1, .max = 255}, "Name of an existing table, without quotes or database.");
  b.optional("id_column", &Settings::id_column, "", {.min = 0, .max = 255},
             "String column that receives the record's position in the log, for deduplication.");
  b.optional("ignore_unknown_fields", &Settings::ignore_unknown_fields, false,
             "Drop fields that have no column, instead of dead-lettering the record.");
  b.optional("insert_rows", &Settings::insert_rows, 5000, {1, 1'000'000},
             "Insert at once when this many rows are waiting. Keep it at most half of `batching.max_unacked_records`.");
  b.optional("insert_interval", &Settings::insert_interval, std::chrono::seconds(1), {Duration{0}, std::chrono::minutes(1)},
             "Minimum time between consecutive smaller inserts.");
  b.optional("settings", &Settings::settings, {}, {.min = 0, .max = 64}, "ClickHouse settings for each INSERT, such as `insert_quorum`.");
  bind_bulk(b, 8 * kMiB);
}

void Settings::validate() const {
  validate_bulk();
  if (!id_column.empty() && id_column == text_field) throw ConfigError("/id_column", "id_column and text_field name the same column");
  const auto reserve = [this](const std::string& name) {
    if (settings.contains(name)) throw ConfigError("/settings/" + name, "the sink sets " + name + " itself, so that no row is lost");
  };
  reserve(kTokenSetting);
  for (const auto& setting : kFixedSettings) reserve(setting.first);
}

}  // namespace sluice::clickhouse_sink
