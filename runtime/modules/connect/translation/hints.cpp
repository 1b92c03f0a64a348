// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/hints.hpp"

#include <algorithm>
#include <array>
#include <vector>

#include <fmt/format.h>

#include "runtime/base/advice.hpp"
#include "runtime/modules/connect/translation/translate.hpp"

namespace sluice::connect {
namespace {

struct PostedSetting {
  std::string_view classes;     // a pattern for the full name
  std::string_view settings;    // separated by spaces
  std::string_view equivalent;  // empty if the setting needs no explanation
};

constexpr std::string_view kCaptureClasses = "io.debezium.connector.*sql.*";
constexpr std::string_view kDebeziumSinkClass = "io.debezium.connector.jdbc.*";
constexpr std::string_view kConfluentMqttClasses = "io.confluent.connect.mqtt.*";

// The first matching row applies.
constexpr auto kPostedSettings = std::to_array<PostedSetting>({
    {"*FileStream*", "path paths exclude", "`file`"},
    {"*FileStream*", "max_line_bytes", "at its maximum"},
    {kCaptureClasses, "connection host", "`database.hostname`"},
    {kCaptureClasses, "password", "`database.password`"},
    {kCaptureClasses, "tls tls.mode", "`database.ssl.mode`"},
    {kCaptureClasses, "tables", "`table.include.list`"},
    {kCaptureClasses, "exclude_tables", "`table.exclude.list`"},
    {kCaptureClasses, "exclude_columns", "`column.exclude.list`, whose columns still need a grant"},
    {kCaptureClasses, "slot", "`slot.name`"},
    {kCaptureClasses, "publication", "`publication.name`"},
    {kCaptureClasses, "publication_autocreate_mode", "`publication.autocreate.mode`"},
    {kCaptureClasses, "snapshot", "`snapshot.mode`"},
    {kCaptureClasses, "topic_prefix", "`topic.prefix`"},
    {kCaptureClasses, "partitions", "`topic.creation.default.partitions`"},
    {kCaptureClasses, "debezium.bigint_unsigned_handling_mode", "`bigint.unsigned.handling.mode`"},
    {kCaptureClasses, "debezium.decimal_handling_mode", "`decimal.handling.mode`"},
    {kCaptureClasses, "debezium.heartbeat_action_query", "`heartbeat.action.query`"},
    {kCaptureClasses, "debezium.interval_handling_mode", "`interval.handling.mode`"},
    {kCaptureClasses, "debezium.skipped_operations", "`skipped.operations`"},
    {"*JdbcSource*", "cursor_columns", "`incrementing.column.name` or `timestamp.column.name`"},
    {"*JdbcSource*", "cursor_delay", "`timestamp.delay.interval.ms`"},
    {"*JdbcSource*", "table tables", "`table.whitelist`"},
    {kDebeziumSinkClass, "create_tables create_scope", "`schema.evolution=basic`"},
    {kDebeziumSinkClass, "schema table", "part of `collection.name.format`"},
    {kDebeziumSinkClass, "key_columns", "`primary.key.fields`"},
    {"*JdbcSink*", "create_tables create_scope", "replaced by `auto.create=true` for tables and `auto.evolve=true` for columns"},
    {"*JdbcSink*", "schema table", "part of `table.name.format`"},
    {"*JdbcSink*", "key_columns", "`pk.fields`"},
    {"*Jdbc*", "connection host port database", "part of `connection.url`"},
    {"*Jdbc*", "password", "`connection.password`"},
    {"*S3Sink*", "url", "`store.url`"},
    {"*S3Sink*", "proxy", "`s3.proxy.url`"},
    {"*S3Sink*", "aws.region", "`s3.region`"},
    {"*S3Sink*", "aws.access_key_id", "`aws.access.key.id`"},
    {"*S3Sink*", "aws.secret_access_key", "`aws.secret.access.key`"},
    {"*S3Sink*", "aws.provider", "`s3.credentials.provider.class`, such as com.amazonaws.auth.InstanceProfileCredentialsProvider"},
    {"*S3Sink*", "encryption", "`s3.ssea.name`"},
    {"*S3Sink*", "acl", "`s3.acl.canned`"},
    {"*S3Sink*", "format", "`format.class`, where JsonFormat writes ndjson"},
    {"*S3Sink*", "path_template", "derived from `topics.dir` and the partitioner"},
    {"*S3Sink*", "skip_tombstones parquet.skip_tombstones", "`behavior.on.null.values=ignore`"},
    {"*searchSink*", "url", "`connection.url`"},
    {"*searchSink*", "on_tombstone", "`behavior.on.null.values`"},
    {"*searchSink*", "mapping", "dynamic with `schema.ignore=true`"},
    {"*ElasticsearchSink*", "ca_file", "`elastic.https.ssl.truststore.location`"},
    {"*ElasticsearchSink*", "cert_file key_file", "`elastic.https.ssl.keystore.location`"},
    {"*ElasticsearchSink*", "key_password", "`elastic.https.ssl.key.password`"},
    {"io.lenses.*", "address", "`connect.mqtt.hosts`"},
    {"io.lenses.*", "username", "`connect.mqtt.username`"},
    {"io.lenses.*", "password", "`connect.mqtt.password`"},
    {"io.lenses.*", "client_id", "`connect.mqtt.client.id`"},
    {"io.lenses.*", "protocol", "MQTT 3.1.1"},
    {"io.lenses.*", "tls tls.ca_file tls.cert_file tls.key_file", "in `connect.mqtt.ssl.*`"},
    {kConfluentMqttClasses, "address tls", "part of `mqtt.server.uri`"},
    {kConfluentMqttClasses, "username", "`mqtt.username`"},
    {kConfluentMqttClasses, "password", "`mqtt.password`"},
    {"*MongoSink*", "bson.overwrite_id", "`document.id.strategy.overwrite.existing=true`"},
    {"*MongoSink*", "bson.delete_on_tombstone", "`delete.on.null.values=true`"},
    {"*MongoSink*", "topic_collections", "`topic.override.TOPIC.collection`"},
    {"*MongoDbConnector", "url", "`mongodb.connection.string` or `mongodb.hosts`"},
    {"*MongoDbConnector", "pipeline", "`cursor.pipeline`"},
    {"*ClickHouseSink*", "url", "`hostname` and `port`"},
    {"*ClickHouseSink*", "table", "`topic2TableMap`"},
    {"*IcebergSink*", "url", "`iceberg.catalog.uri`"},
    {"*IcebergSink*", "table", "`iceberg.tables`"},
    {"*IcebergSink*", "partition_by", "`iceberg.tables.default-partition-by`"},
    {"*IcebergSink*", "table_properties", "`iceberg.tables.auto-create-props.*`"},
    {"*IcebergSink*", "create_tables", "`iceberg.tables.auto-create-enabled` and `iceberg.tables.evolve-schema-enabled`"},
    {"*Sink*", "streams", "`topics` or `topics.regex`"},
    {"*", "key generation", "not needed: reset the connector's offsets instead"},
    {"*", "max_record_bytes", "at its maximum"},
    {"*", "stall_after", "30 seconds"},
    {"*", "query pipeline collection database port topic topics transforms start_position kafka_connect plugin plugin_config", ""},
    // The error of a converter begins with one of these.
    {"*", "input_format output_format input_key_format output_key_format", ""},
});

const PostedSetting* find_posted_setting(const ConnectorClass& type, std::string_view name) {
  const auto* const found = std::ranges::find_if(kPostedSettings, [&](const PostedSetting& row) {
    return matches_pattern(row.classes, type.names.front()) && fmt::format(" {} ", row.settings).contains(fmt::format(" {} ", name));
  });
  return found == kPostedSettings.end() ? nullptr : found;
}

}  // namespace

std::string with_connect_keys(const std::string& text, const std::string& hint, const Properties& config, const AdvisedSchemas& schemas) {
  std::string advice = hint.empty() ? text : hint;
  const Keys keys(config);
  const ConnectorClass* const type = find_class(keys.peek("connector.class").value_or(""));
  if (type == nullptr) return advice;
  std::vector<std::string_view> names = advised_names(hint);
  for (const std::string_view name : advised_names(text)) {
    // A text also quotes the user's columns, which can have a name such as `host`.
    const bool is_setting = name.find_first_of("_.") != std::string_view::npos || text.contains(fmt::format("plugin_config.{}", name));
    if (is_setting && (hint.empty() || find_posted_setting(*type, name) != nullptr)) names.push_back(name);
  }
  std::vector<std::string> keyless;
  for (const std::string_view name : names) {
    if (const PostedSetting* const row = find_posted_setting(*type, name)) {
      if (!row->equivalent.empty()) add_advice(advice, fmt::format("In Connect, `{}` is {}.", name, row->equivalent));
      continue;
    }
    std::string path = advised_setting(schemas.plugin(), name);
    path = path.empty() ? advised_setting(schemas.definition, name) : fmt::format("plugin_config.{}", path);
    if (!path.empty() && std::ranges::count(keyless, path) == 0) keyless.push_back(std::move(path));
  }
  if (advises_command(hint, "sluice reload")) add_advice(advice, "In Connect, submit the configuration again instead of reloading a file.");
  if (keyless.empty()) return advice;
  add_advice(advice, fmt::format("No Connect key sets `{0}`: run `sluice connector show {1} > {1}.toml`, edit that file, and run `sluice "
                                 "connector apply {1}.toml`. The connector keeps its offsets, but Connect's API no longer lists it.",
                                 fmt::join(keyless, "` or `"), connector_key(keys.peek("name").value_or(""))));
  return advice;
}

}  // namespace sluice::connect
