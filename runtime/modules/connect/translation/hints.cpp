// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/hints.hpp"

#include <array>

#include "runtime/modules/connect/translation/translate.hpp"

namespace sluice::connect {
namespace {

struct HintTerm {
  std::string_view classes;  // a pattern for the full name
  std::string_view own;
  std::string_view posted;
};

constexpr std::string_view kCaptureClasses = "io.debezium.connector.*sql.*";
constexpr std::string_view kPollingClass = "*JdbcSourceConnector";
constexpr std::string_view kDebeziumSinkClass = "io.debezium.connector.jdbc.*";
constexpr std::string_view kConfluentSinkClass = "io.confluent.connect.jdbc.JdbcSink*";

// They apply in this order, so a phrase precedes the settings in it.
constexpr auto kHintTerms = std::to_array<HintTerm>({
    {"*", "give the connector a new key", "reset the connector's offsets"},
    {"*", "Give the connector a new key", "Reset the connector's offsets"},
    {kCaptureClasses, "raise `generation` and remove `start_position`", "reset the connector's offsets"},
    {kCaptureClasses, R"(`debezium.skipped_operations = "none"`)", "`skipped.operations=none`"},
    {kCaptureClasses, "`debezium.heartbeat_action_query`", "`heartbeat.action.query`"},
    {kCaptureClasses, "`publication_autocreate_mode`", "`publication.autocreate.mode`"},
    {kCaptureClasses, "`publication`", "`publication.name`"},
    {kCaptureClasses, "`snapshot` is off", "`snapshot.mode` allows no snapshot"},
    {kCaptureClasses, "`slot`", "`slot.name`"},
    {kCaptureClasses, "`tables`", "`table.include.list`"},
    {kCaptureClasses, "`exclude_tables`", "`table.exclude.list`"},
    // The source still reads the columns in `column.exclude.list`, so that key does not replace a grant.
    {kCaptureClasses, "Add the column to `exclude_columns`, or run", "Run"},
    {kCaptureClasses, ", or add the others to `exclude_columns`", ""},
    {kCaptureClasses, "`topic_prefix`", "`topic.prefix`"},
    {kCaptureClasses, " With several hosts, add target_session_attrs=read-write to `connection`.", ""},
    {kCaptureClasses, "`connection`", "`database.hostname`"},
    {kCaptureClasses, "`host`", "`database.hostname`"},
    {kCaptureClasses, "`tls.mode`, or `ssl-mode` from the URL", "`database.ssl.mode`"},
    {kCaptureClasses, "the `tls` settings", "`database.ssl.mode`"},
    {kPollingClass, "`cursor_columns`", "`incrementing.column.name` or `timestamp.column.name`"},
    {kPollingClass, "`cursor_delay`", "`timestamp.delay.interval.ms`"},
    {kPollingClass, "`cursor_time_zone`", "`db.timezone`"},
    {kPollingClass, "`table`", "`table.whitelist`"},
    {kPollingClass, "`tables`", "`table.whitelist`"},
    {kPollingClass, ", or set `wait_for_transactions = false` and risk skipping its rows", ""},
    {"*Jdbc*", "`connection`", "`connection.url`"},
    {"*Jdbc*", "`database`", "`connection.url`"},
    {"*JdbcSink*", "Create it, or remove `create_scope`", "Create it, or set `create_tables = true`"},
    {"*JdbcSink*", "remove `create_scope`", "set `ignore_unknown_fields`"},
    {"*JdbcSink*", "`create_tables` or `ignore_unknown_fields`", "`ignore_unknown_fields`"},
    {kConfluentSinkClass, "`create_tables = true`", "`auto.create=true`"},
    {kConfluentSinkClass, "`ignore_unknown_fields`", "`auto.evolve=true`"},
    {kConfluentSinkClass, "`create_tables`", "`auto.create` and `auto.evolve`"},
    {kConfluentSinkClass, "`key_columns`", "`pk.fields`"},
    {kDebeziumSinkClass, "`create_tables = true`", "`schema.evolution=basic`"},
    {kDebeziumSinkClass, "`ignore_unknown_fields`", "`schema.evolution=basic`"},
    {kDebeziumSinkClass, "`create_tables`", "`schema.evolution`"},
    {kDebeziumSinkClass, "`key_columns`", "`primary.key.fields`"},
    {"*S3Sink*", "skip_tombstones = true", "`behavior.on.null.values=ignore`"},
    {"*S3Sink*", "aws.access_key_id and aws.secret_access_key", "`aws.access.key.id` and `aws.secret.access.key`"},
    {"*searchSink*", "check that url is", "check that `connection.url` is"},
    {"*MongoSink*", "`topic_collections`", "`topic.override.TOPIC.collection`"},
    {"*MongoDbConnector", "`pipeline`", "`cursor.pipeline`"},
    {"*ClickHouseSink*", ", or set create_tables", ""},
    {"*IcebergSink*", " in `columns` and run `sluice dlq retry`", ""},
    {"*IcebergSink*", "`create_tables`", "`iceberg.tables.auto-create-enabled`"},
});

void replace_hint_term(std::string& message, std::string_view own, std::string_view posted) {
  for (std::size_t at = message.find(own); at != std::string::npos; at = message.find(own, at + posted.size()))
    message.replace(at, own.size(), posted);
}

}  // namespace

std::string in_connect_terms(std::string message, const Properties& config) {
  if (message.empty()) return message;
  const ConnectorClass* const type = find_class(Keys(config).peek("connector.class").value_or(""));
  if (type == nullptr) return message;
  replace_hint_term(message, "`plugin_config.", "`");
  for (const HintTerm& term : kHintTerms) {
    if (matches_pattern(term.classes, type->names.front())) replace_hint_term(message, term.own, term.posted);
  }
  return message;
}

}  // namespace sluice::connect
