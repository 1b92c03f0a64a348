// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/mirror/table_target.hpp>
#include <sluice/retry_call.hpp>

#include "connectors/lib/sql/load_settings.hpp"
#include "connectors/lib/sql/sink_settings.hpp"

namespace sluice::sqlite {

struct Settings : tables::TableSettings {
  std::string path;
  sql::Mode mode = sql::Mode::kInsert;
  std::string table;
  std::vector<std::string> key_columns;
  bool add_key_columns = true;
  std::string load_json;
  sql::LoadSettings load;
  RetryKeys connect;

  Settings() { create_tables = follow_migrations = native_types = true; }
  static void bind(Binding<Settings>& b) {
    b.required("path", &Settings::path, {.min = 1, .max = 4096}, "The database file. It is created if it is missing.");
    b.path("path");
    b.optional("mode", &Settings::mode, sql::Mode::kInsert, "Whether records are new rows, rows that replace by key, or change events.");
    b.choices({sql::Mode::kInsert, sql::Mode::kUpsert, sql::Mode::kCdc});
    b.optional("table", &Settings::table, "{plain_name}", {.min = 1, .max = 1024}, "The table's name, or a template for it.");
    b.optional("key_columns", &Settings::key_columns, {}, {.min = 0, .max = 32},
               "The key in `upsert` mode. The default is the table's primary key, or else the source's key.");
    b.optional("add_key_columns", &Settings::add_key_columns, true,
               "Add the source's key to a table whose rows lack it. An upsert never finds those rows.");
    bind_table_key(b, kInferTypes, kInferTypesDescription);
    b.optional("load", &Settings::load_json, "", {.min = 0, .max = 1U << 24U}, sql::kLoadSettingDescription);
    bind_table_key(b, kCreateTables, "Create tables, add columns and change their types.");
    bind_table_key(b, kFollowMigrations, "Also rename tables, rename and drop columns, and replace a table that cannot be altered.");
    bind_table_key(b, kKeepExistingRows,
                   "Refuse a table whose target has rows that this sink has not written. On by default in edition 3.");
    bind_connect(b, &Settings::connect);
    b.normalize([](Settings& settings) { settings.load = sql::LoadSettings::parse(settings.load_json); });
  }

  void validate() const {
    if (mode == sql::Mode::kCdc) mirror::validate_table_template("/table", table);
    if (mode != sql::Mode::kInsert && load.is_set) throw ConfigError("/mode", "a load needs the mode `insert`", "pass --upsert instead");
  }
};

}  // namespace sluice::sqlite
