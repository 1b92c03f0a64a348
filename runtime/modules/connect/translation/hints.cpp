// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/hints.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <re2/re2.h>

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
constexpr std::string_view kLensesClass = "io.lenses.*";
constexpr std::string_view kConfluentMqttClasses = "io.confluent.connect.mqtt.*";

constexpr std::string_view kNoKeyLead = "No Connect key sets ";
// Connect has the same names for these settings.
constexpr auto kSettingsNamedAlike = std::to_array<std::string_view>({"query", "pipeline", "collection", "database", "port"});

// They apply in this order, so a phrase precedes the settings in it.
constexpr auto kHintTerms = std::to_array<HintTerm>({
    {"*", "give the connector a new key", "reset the connector's offsets"},
    {"*", "Give the connector a new key", "Reset the connector's offsets"},
    {"*", "give the connector a new `key`", "reset the connector's offsets"},
    {"*", "choose a new key", "reset the connector's offsets"},
    {"*", "Choose a new key", "Reset the connector's offsets"},
    {"*", "Fix the file, then run `sluice reload`", "Fix the cause, then submit the configuration again"},
    {"*", "`sluice reload` if you changed its file", "submit a corrected configuration"},
    {"*", "for `stall_after`", "for 30 seconds"},
    // `max_record_bytes` is at its maximum already, and a longer line would exceed it.
    {"*", "; max_record_bytes is", "; the limit is"},
    {kCaptureClasses, "Raise `max_record_bytes`, or exclude the large column", "Exclude the large column"},
    {kCaptureClasses, "Exclude the large column.", "Exclude the large column with `column.exclude.list` or `column.include.list`."},
    {"*FileStreamSource*", "Raise max_line_bytes, or set", "Set"},
    {"*FileStreamSource*", "longer than max_line_bytes", "longer than the limit"},
    {"*FileStreamSource*", R"( (partial_line_wait is "never"))", ""},
    {"*FileStreamSource*", "`paths` and `exclude`; a directory needs a trailing /*", "`file`"},
    {"*FileStreamSource*", "`paths`", "`file`"},
    {"*FileStreamSource*", "add it to `exclude`", "change `file`"},
    {"*FileStreamSource*", "Add it to `exclude`", "Change `file`"},
    {"*FileStreamSource*", "Add the file to `exclude`", "Change `file`"},
    {"*FileStreamSink*", "`path` to a file. For standard output, use stdout_sink", "`file` to a regular file"},
    {kCaptureClasses, "Remove `partitions` from [[streams]]", "Remove `topic.creation.default.partitions`"},
    {kCaptureClasses, R"(`debezium.decimal_handling_mode = "string"`)", "`decimal.handling.mode=string`"},
    {kCaptureClasses, R"(`debezium.interval_handling_mode = "string"`)", "`interval.handling.mode=string`"},
    {kCaptureClasses, R"(`debezium.bigint_unsigned_handling_mode = "precise"`)", "`bigint.unsigned.handling.mode=precise`"},
    {kCaptureClasses, "`connection`, `password`", "`connection`, `database.password`"},
    {kCaptureClasses, R"(`tls.mode = "required"`)", "`database.ssl.mode=required`"},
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
    {kPollingClass, "`table`", "`table.whitelist`"},
    {kPollingClass, "`tables`", "`table.whitelist`"},
    {kPollingClass, ", or set `wait_for_transactions = false` and risk skipping its rows", ""},
    {"*Jdbc*", "`connection`, `password`", "`connection`, `connection.password`"},
    {"*Jdbc*", "and name `host`", "and name the host in `connection.url`"},
    {"*Jdbc*", "`connection`", "`connection.url`"},
    {"*Jdbc*", "`database`", "`connection.url`"},
    {"*JdbcSink*", "Create it, or remove `create_scope`", "Create it, or set `create_tables = true`"},
    {"*JdbcSink*", "remove `create_scope`", "set `ignore_unknown_fields`"},
    {"*JdbcSink*", "`create_tables` or `ignore_unknown_fields`", "`ignore_unknown_fields`"},
    {kConfluentSinkClass, "`create_tables = true`", "`auto.create=true`"},
    {kConfluentSinkClass, "`ignore_unknown_fields`", "`auto.evolve=true`"},
    {kConfluentSinkClass, "`create_tables`", "`auto.create` and `auto.evolve`"},
    {kConfluentSinkClass, "or set `schema`", "or name another schema in `table.name.format`"},
    {kConfluentSinkClass, "`key_columns`", "`pk.fields`"},
    {kDebeziumSinkClass, "`create_tables = true`", "`schema.evolution=basic`"},
    {kDebeziumSinkClass, "`ignore_unknown_fields`", "`schema.evolution=basic`"},
    {kDebeziumSinkClass, "`create_tables`", "`schema.evolution`"},
    {kDebeziumSinkClass, "or set `schema`", "or name another schema in `collection.name.format`"},
    {kDebeziumSinkClass, "`key_columns`", "`primary.key.fields`"},
    {"*S3Sink*", "set parquet.skip_tombstones", "set skip_tombstones"},
    {"*S3Sink*", "skip_tombstones = true", "`behavior.on.null.values=ignore`"},
    {"*S3Sink*", "aws.access_key_id and aws.secret_access_key", "`aws.access.key.id` and `aws.secret.access.key`"},
    {"*S3Sink*", R"(aws.provider = "instance")", "`s3.credentials.provider.class=com.amazonaws.auth.InstanceProfileCredentialsProvider`"},
    {"*S3Sink*", "change aws.provider", "change `s3.credentials.provider.class`"},
    {"*S3Sink*", ", or set aws.web_identity_token_file and aws.role_arn", ""},
    {"*S3Sink*", "set aws.region", "set `s3.region`"},
    {"*S3Sink*", "and check url", "and check `store.url`"},
    {"*S3Sink*", "`encryption` or `acl`", "`s3.ssea.name` or `s3.acl.canned`"},
    {"*S3Sink*", "the directories of path_template", "the directories under `topics.dir`"},
    {"*S3Sink*", ", or use path_template", ""},
    {"*S3Sink*", R"(set format = "ndjson")", "set `format.class` to JsonFormat"},
    {"*S3Sink*", "in the proxy setting", "in `s3.proxy.url`"},
    {"*searchSink*", "check that url is", "check that `connection.url` is"},
    {"*searchSink*", "check url and", "check `connection.url` and"},
    {"*searchSink*", "on_tombstone (behavior.on.null.values in Kafka Connect)", "`behavior.on.null.values`"},
    {"*searchSink*", R"(mapping = "dynamic" (schema.ignore = true in Kafka Connect))", "`schema.ignore=true`"},
    {"*ElasticsearchSink*", "certificate) in ca_file", "certificate) in `elastic.https.ssl.truststore.location`"},
    {"*ElasticsearchSink*", "ca_file must be", "`elastic.https.ssl.truststore.location` must be"},
    {"*ElasticsearchSink*", "cert_file and key_file", "the certificate and key in `elastic.https.ssl.keystore.location`"},
    {"*ElasticsearchSink*", "certificate (cert_file)", "certificate (`elastic.https.ssl.keystore.location`)"},
    {"*ElasticsearchSink*", "needs key_password", "needs `elastic.https.ssl.key.password`"},
    {kLensesClass, "check username and password", "check `connect.mqtt.username` and `connect.mqtt.password`"},
    {kLensesClass, "address and the tls settings", "`connect.mqtt.hosts` and `connect.mqtt.ssl.*`"},
    {kLensesClass, "tls.ca_file, tls.cert_file or tls.key_file", "a file of `connect.mqtt.ssl.*`"},
    {kLensesClass, "protocol and client_id", "that the broker accepts MQTT 3.1.1 and `connect.mqtt.client.id`"},
    {kLensesClass, "the same client_id", "the same `connect.mqtt.client.id`"},
    {kConfluentMqttClasses, "check username and password", "check `mqtt.username` and `mqtt.password`"},
    {kConfluentMqttClasses, "address and the tls settings", "its certificate and `mqtt.server.uri`"},
    {kConfluentMqttClasses, "the same client_id", "the same client ID"},
    {"*MongoSource*", "position_name has changed", "`offset.partition.name` or the watched namespace has changed"},
    {"*MongoSink*", "set bson.overwrite_id", "set `document.id.strategy.overwrite.existing=true`"},
    {"*MongoSink*", "set bson.delete_on_tombstone", "set `delete.on.null.values=true`"},
    {"*MongoSink*", "`topic_collections`", "`topic.override.TOPIC.collection`"},
    {"*MongoDbConnector", "`pipeline`", "`cursor.pipeline`"},
    {"*ClickHouseSink*", ", or set create_tables", ""},
    {"*ClickHouseSink*", "check url, database and table", "check `hostname`, `port`, `database` and `topic2TableMap`"},
    {"*IcebergSink*", "Check `url`", "Check `iceberg.catalog.uri`"},
    {"*IcebergSink*", "`url` did not", "`iceberg.catalog.uri` did not"},
    {"*IcebergSink*", "`partition_by` and `table_properties`",
     "`iceberg.tables.default-partition-by` and `iceberg.tables.auto-create-props.*`"},
    {"*IcebergSink*", "`table` to a new name, run `sluice reload` and", "`iceberg.tables` to a new name, run"},
    {"*IcebergSink*", "`create_tables` is off", "`iceberg.tables.evolve-schema-enabled` is off"},
    {"*IcebergSink*", "Add it, or set `create_tables`", "Add it, or set `iceberg.tables.evolve-schema-enabled`"},
    {"*IcebergSink*", " in `columns` and run `sluice dlq retry`", ""},
    {"*IcebergSink*", "`create_tables`", "`iceberg.tables.auto-create-enabled`"},
});

// MySQL's names are quoted like settings, so the words around them decide.
bool is_quoted_sql_name(std::string_view message, std::size_t at, std::size_t size) {
  static const RE2 kBefore(R"((?:`\.|\((?:`[^`]*`, )*|\b(?:column|table|field|COLUMN|TABLE|ADD|MODIFY) )$)");
  if (message[at] != '`') return false;
  return message.substr(at + size).starts_with(".`") || RE2::PartialMatch({message.data(), at}, kBefore);
}

void replace_hint_term(std::string& message, std::string_view own, std::string_view posted) {
  for (std::size_t at = message.find(own); at != std::string::npos; at = message.find(own, at)) {
    const std::string_view replacement = is_quoted_sql_name(message, at, own.size()) ? own : posted;
    message.replace(at, own.size(), replacement);
    at += replacement.size();
  }
}

bool has_setting_at(const config::Schema& table, std::string_view path) {
  const std::size_t dot = path.find('.');
  const config::Schema* const member = table.find(path.substr(0, dot));
  return member != nullptr && (dot == std::string_view::npos || has_setting_at(*member, path.substr(dot + 1)));
}

// Returns the path of a setting in the definition, or an empty string if `name` is no setting.
std::string advised_setting_path(const std::string& name, const config::Schema& definition) {
  // The HTTP client's hints omit the table `tls`.
  for (const std::string& path : {"plugin_config." + name, "plugin_config.tls." + name, name}) {
    if (has_setting_at(definition, path)) return path;
  }
  return {};
}

// A name counts only after a full stop or a word that leads to advice, and only if it is written unlike an ordinary word.
std::vector<std::string> advised_settings(const std::string& message, const DefinitionSchema& schema) {
  static const RE2 kAdvice(R"((?:\.|\b(?i:set|raise|check|check that|remove|another|need|with|signed by|column to|in|and|or)) )"
                           R"((?:`([\w.]+)(?: = [^`]*)?`(?:\.?(?:$|[^.`]))|(\w+(?:[_.]\w+)+)|(\w+) = ))");
  std::vector<std::string> paths;
  re2::StringPiece rest(message);
  std::string quoted;
  std::string compound;
  std::string assigned;
  while (RE2::FindAndConsume(&rest, kAdvice, &quoted, &compound, &assigned)) {
    const std::string name = fmt::format("{}{}{}", quoted, compound, assigned);
    if (std::ranges::count(kSettingsNamedAlike, name) > 0) continue;
    std::string path = advised_setting_path(name, schema());
    if (!path.empty() && std::ranges::count(paths, path) == 0) paths.push_back(std::move(path));
  }
  return paths;
}

}  // namespace

std::string in_connect_terms(std::string message, const Properties& config, const DefinitionSchema& schema) {
  if (message.empty() || message.contains(kNoKeyLead)) return message;
  const Keys keys(config);
  const ConnectorClass* const type = find_class(keys.peek("connector.class").value_or(""));
  if (type == nullptr) return message;
  // This hint also suggests values for `streams`. The text beside it names the topics.
  if (message.ends_with("let a job file derive the topics.")) return "Correct the sink's `topics` or `topics.regex`.";
  replace_hint_term(message, "`plugin_config.", "`");
  for (const HintTerm& term : kHintTerms) {
    if (matches_pattern(term.classes, type->names.front())) replace_hint_term(message, term.own, term.posted);
  }
  const std::vector<std::string> paths = advised_settings(message, schema);
  if (paths.empty()) return message;
  return fmt::format(
      "{0}{1} {2}`{3}`: run `sluice connector show {4} > {4}.toml`, edit that file, and run `sluice connector apply {4}.toml`. "
      "The connector keeps its offsets, but Connect's API no longer lists it.",
      message, message.ends_with('.') ? "" : ".", kNoKeyLead, fmt::join(paths, "` or `"), connector_key(keys.peek("name").value_or("")));
}

}  // namespace sluice::connect
