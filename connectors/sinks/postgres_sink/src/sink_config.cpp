// SPDX-License-Identifier: Apache-2.0
#include "sink_config.hpp"

#include <sluice/name_template.hpp>

namespace sluice::postgres {

void SinkConfig::bind(Binding<SinkConfig>& b) {
  bind_connection(b);
  b.optional<Mode>("mode", &SinkConfig::mode, Mode::kInsert,
                   "Insert each record, upsert or update it by key, or apply it as a change event.");
  b.optional("schema", &SinkConfig::schema, "",
             "Target schema, unquoted. Defaults to the event's schema in `cdc` mode, else to the current schema.");
  b.optional<std::string>("table", &SinkConfig::table, "",
                          "Target table, unquoted and without schema. Defaults to the event's table in `cdc` mode, else to the topic name. "
                          "A template, except in `cdc` mode.");
  b.normalize([](SinkConfig& config) { config.derive(); });
  b.optional<std::vector<std::string>>(
      "key_columns", &SinkConfig::key_columns, {},
      "Columns that identify a row. Defaults to the table's primary key. Not for `cdc` mode, which uses the record key.");
  b.optional<std::string>("payload_column", &SinkConfig::payload_column, "",
                          "Store the whole payload in this jsonb, text or bytea column instead of mapping fields to columns.");
  bind_table_key(b, kCreateTables, "Create missing schemas, tables and columns. In `cdc` mode, also follow the source's schema changes.");
  bind_description(b);
  b.optional<bool>("drop_columns", &SinkConfig::drop_columns, true,
                   "With `create_tables` in `cdc` mode, drop a column that the source has dropped.");
  b.optional("keep_types", &SinkConfig::keep_types, false,
             "In a mirror, give a new column the source's collation, and install its type's extension if PostgreSQL trusts it. The target "
             "must have the collation, which must be deterministic. Installing an extension, such as citext or hstore, needs CREATE on the "
             "database. The log names each type or collation that a column lacks.");
  b.optional<std::int64_t>(
      "jobs", &SinkConfig::jobs, 1, {1, 16},
      "In `cdc` mode, the most connections that fill a large new table. After a failure, it can show rows twice until its snapshot ends.");
  b.optional("replace_nul", &SinkConfig::replace_nul, false, "Store U+2400 for each NUL character in text and jsonb values.");
  b.optional("fire_triggers", &SinkConfig::fire_triggers, false, "In `cdc` mode, let the target's triggers and foreign keys act.");
  b.optional(
      "check_foreign_keys", &SinkConfig::check_foreign_keys, true,
      "In `cdc` mode, warn about a foreign key that the sink cannot suspend, and validate the restored ones when a one-off job ends.");
  bind_table_key(b, kIgnoreUnknownFields, "Drop fields that have no column.");
  bind_table_key(b, kApplyTruncates, "Let truncate events and snapshots remove rows. Turn it off to merge several source tables into one.");
  bind_table_key(b, kKeepExistingRows, kKeepExistingRowsDescription);
  b.optional<std::string>("offsets_table", &SinkConfig::offsets_table, "sluice_offsets",
                          "Table on the search path that stores the sink's offsets. Created if missing.");
}

void SinkConfig::validate() const {
  validate_connection();
  const auto check_name = [](const char* pointer, const std::string& name) {
    if (!is_identifier(name)) throw ConfigError(pointer, "a PostgreSQL name has 1 to 63 bytes");
  };
  if (!schema.empty()) check_name("/schema", schema);
  NameTemplate::refuse("/schema", schema);
  validate_names();
  const std::string table_example = NameTemplate("/table", table, {.literal_braces = true}).example();
  if (!table.empty()) check_name("/table", table_example);
  if (!payload_column.empty()) check_name("/payload_column", payload_column);
  check_name("/offsets_table", offsets_table);
  for (const std::string& column : key_columns) check_name("/key_columns", column);
  if (schema.empty() && !load.is_set && table_example.find('.') != std::string::npos) {
    throw ConfigError("/table", "`table` does not include the schema", "Set `schema` separately.");
  }
  validate_mode();
  if (mode == Mode::kCdc && !key_columns.empty()) throw ConfigError("/key_columns", "`key_columns` does not apply in cdc mode");
}

}  // namespace sluice::postgres
