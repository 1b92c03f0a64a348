// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/capture_settings.hpp"

#include <sluice/time/rfc3339.hpp>
#include <sluice/topic_name.hpp>

#include "connectors/lib/cdc/name_pattern.hpp"

namespace sluice::cdc {
namespace {

void validate_column_patterns(const char* pointer, const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    const auto pattern = NamePattern::parse(name, NamePattern::Syntax::kMysql);
    if (pattern && (pattern->size() == 2 || pattern->size() == 3)) continue;
    throw ConfigError(pointer, "`" + name + "` is not a valid name or pattern", "Write table.column or schema.table.column.");
  }
}

void validate_debezium(const CaptureSettings& settings) {
  if (settings.topic_prefix.empty() || settings.topic_prefix.ends_with('.')) {
    throw ConfigError("/topic_prefix", "the envelope `debezium` needs a `topic_prefix` without a final dot",
                      R"(Use Debezium's topic.prefix: "shop" gives the topic shop.public.orders.)");
  }
  if (settings.whole_transactions) {
    throw ConfigError("/whole_transactions", "the envelope `debezium` has no commit markers", "Remove `whole_transactions` or `envelope`.");
  }
  if (settings.large_events == LargeEvents::kSplit) {
    throw ConfigError("/large_events", "Debezium's consumers cannot join split events",
                      "Remove `large_events`, and raise `max_record_bytes`.");
  }
  if (settings.emits_truncates() && !settings.truncate_events) {
    throw ConfigError("/truncate_events", R"(`truncate_events = false` contradicts `debezium.skipped_operations = "none"`)",
                      "Remove one of them.");
  }
  const DebeziumSettings& options = settings.debezium;
  if (!options.stream.empty() && !(options.prefix_topics && (settings.topic_prefix + '.').starts_with(options.stream + '.'))) {
    throw ConfigError("/debezium/stream", "`debezium.stream` must be the first part of `topic_prefix`, with `prefix_topics` on",
                      R"(For the prefix "cdc.shop", write "cdc".)");
  }
  if (options.partition_by_key && settings.emits_truncates()) {
    throw ConfigError("/debezium/partition_by_key", "a truncate event cannot stay in order with the rows of several partitions",
                      "Remove `debezium.partition_by_key` or `debezium.skipped_operations`.");
  }
  if (options.snapshot_always && !settings.snapshot)
    throw ConfigError("/snapshot", "`snapshot = false` contradicts `debezium.snapshot_always`", "Remove one of them.");
  if (options.replace_null_with_default && !options.drop_in)
    throw ConfigError("/debezium/replace_null_with_default", "`debezium.replace_null_with_default` needs `debezium.drop_in`");
  if (options.drop_in && !settings.exclude_columns.empty()) {
    throw ConfigError("/exclude_columns", "`exclude_columns` needs snapshots after migrations, which `debezium.drop_in` turns off",
                      "Use `debezium.column_exclude_list`, or remove `debezium.drop_in`.");
  }
  if (!options.heartbeat_query.empty() && options.heartbeat_interval == Duration(0))
    throw ConfigError("/debezium/heartbeat_action_query", "the query needs a `debezium.heartbeat_interval`");
  validate_column_patterns("/debezium/text_columns", settings.debezium.text_columns);
  validate_column_patterns("/debezium/lossy_columns", settings.debezium.lossy_columns);
}

}  // namespace

void DebeziumSettings::bind(Binding<DebeziumSettings>& b) {
  const DebeziumSettings defaults;
  const auto add = [&](const char* name, auto member, const char* description) { b.optional(name, member, defaults.*member, description); };
  add("schemas_enable", &DebeziumSettings::schemas, "Write the schema into each key and value.");
  add("decimal_handling_mode", &DebeziumSettings::decimals, "Encoding of decimals. `double` rounds them.");
  add("time_precision_mode", &DebeziumSettings::times, "Encoding of dates and times without a zone. `connect` drops microseconds.");
  add("binary_handling_mode", &DebeziumSettings::binary, "Encoding of binary columns.");
  add("bigint_unsigned_handling_mode", &DebeziumSettings::unsigned_bigints, "Encoding of MySQL's BIGINT UNSIGNED.");
  add("interval_handling_mode", &DebeziumSettings::intervals, "Encoding of PostgreSQL's intervals.");
  add("hstore_handling_mode", &DebeziumSettings::hstores, "Encoding of PostgreSQL's hstore.");
  add("skipped_operations", &DebeziumSettings::skipped, "`none` emits a truncate event for TRUNCATE and before a table's snapshot.");
  add("prefix_topics", &DebeziumSettings::prefix_topics, "Start topic names with `topic_prefix`. Turn it off if the stream has that name.");
  add("text_columns", &DebeziumSettings::text_columns, "Columns or patterns that are written as strings in the database's text format.");
  add("lossy_columns", &DebeziumSettings::lossy_columns, "Columns or patterns whose values the encoding may change without a warning.");
  add("stream", &DebeziumSettings::stream, "The connector's stream, if `topic_prefix` starts with it. Topic names then leave it out.");
  add("schema_name_adjustment_mode", &DebeziumSettings::schema_names, "`avro` writes `_` for what Avro forbids in a schema's name.");
  add("partition_by_key", &DebeziumSettings::partition_by_key, "Spread a table's events over its topic's partitions by their keys.");
  add("schema_include_list", &DebeziumSettings::schema_include_list, "Regular expressions for the captured schemas or MySQL databases.");
  add("schema_exclude_list", &DebeziumSettings::schema_exclude_list, "Regular expressions for the schemas that are not captured.");
  add("table_include_list", &DebeziumSettings::table_include_list, "Regular expressions for the captured tables, as `schema.table`.");
  add("table_exclude_list", &DebeziumSettings::table_exclude_list, "Regular expressions for the tables that are not captured.");
  add("column_include_list", &DebeziumSettings::column_include_list,
      "Regular expressions for the columns of `before` and `after`, as `schema.table.column`.");
  add("column_exclude_list", &DebeziumSettings::column_exclude_list, "Regular expressions for the columns that they leave out.");
  add("snapshot_always", &DebeziumSettings::snapshot_always, "Read every table again whenever the connector starts.");
  add("drop_in", &DebeziumSettings::drop_in,
      "Behave as Debezium does: after the first start, take only requested snapshots, give nullable columns their defaults in the "
      "schema, and do not warn about changes that Debezium also omits.");
  add("replace_null_with_default", &DebeziumSettings::replace_null_with_default,
      "With `drop_in`, write a column's default in place of NULL, as Kafka Connect's converters do.");
  add("publication_autocreate_mode", &DebeziumSettings::publication_mode,
      "The tables of a PostgreSQL publication that the connector creates. Only `filtered` changes an existing one.");
  add("publish_via_partition_root", &DebeziumSettings::publish_via_partition_root,
      "The option of a new PostgreSQL publication. With `false`, each partition is captured as a table.");
  add("signal_data_collection", &DebeziumSettings::signal_table, "Table, as `schema.table`, whose inserted rows are signals.");
  add("signal_kafka_topic", &DebeziumSettings::signal_topic, "Kafka name of a topic in the daemon's log whose records are signals.");
  b.optional<Duration>("heartbeat_interval", &DebeziumSettings::heartbeat_interval, Duration(0), {Duration(0), std::chrono::hours(24)},
                       "How often to write a heartbeat to the second `[[streams]]` entry. 0 writes none.");
  add("heartbeat_action_query", &DebeziumSettings::heartbeat_query, "SQL statement that runs with each heartbeat.");
}

void CaptureSettings::validate_capture() const {
  if (!topic_prefix.empty() && !is_topic_name(topic_prefix)) {
    throw ConfigError("/topic_prefix", "use letters, digits, '.', '_' and '-', and start with a letter or digit");
  }
  if (const std::string& time = acknowledge_gaps_before; !time.empty() && !rfc3339_to_us(time)) {
    throw ConfigError("/acknowledge_gaps_before", "`" + time + "` is not an RFC 3339 time",
                      "Write a time such as 2026-03-01T12:30:00Z, or remove the key and run `sluice connector acknowledge`.");
  }
  if (snapshot_only && !snapshot) throw ConfigError("/snapshot", "`snapshot = false` contradicts `snapshot_only`", "Remove one of them.");
  if (snapshot_only && is_debezium())
    throw ConfigError("/snapshot_only", "`snapshot_only` writes only Sluice's own envelope", "Remove `snapshot_only` or `envelope`.");
  if (is_debezium()) return validate_debezium(*this);
  if (debezium != DebeziumSettings()) throw ConfigError("/debezium", R"(the `debezium` options need `envelope = "debezium"`)");
}

}  // namespace sluice::cdc
