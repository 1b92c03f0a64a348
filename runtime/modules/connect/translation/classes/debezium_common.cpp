// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/classes/debezium_common.hpp"

#include <algorithm>
#include <array>
#include <cctype>

#include <fmt/format.h>

#include "runtime/store/kafka/names.hpp"

namespace sluice::connect {
namespace {

constexpr std::size_t kDebeziumPrefixBytesMax = 100;
constexpr std::int64_t kDebeziumHeartbeatMsMax = 86'400'000;

boost::json::object& debezium_options(Job& job) {
  return subtable(job.plugin_config, "debezium");
}

// Returns the key that is set. The old one has no effect beside the new one.
std::string debezium_key(Keys& keys, std::string key, const std::string& old_key) {
  if (!keys.has(key)) return keys.has(old_key) ? old_key : key;
  keys.harmless(old_key, fmt::format("{} replaces it", key));
  return key;
}

std::string take_debezium_prefix(Job& job, const std::string& old_key) {
  const std::string key = debezium_key(job.keys, "topic.prefix", old_key);
  if (key != "topic.prefix")
    job.warnings.emplace_back("events have Debezium 3's form, whose `source` and envelope have more fields than Debezium 1's");
  std::string prefix = job.keys.require(key);
  const auto is_allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-'; };
  if (!prefix.empty() && (std::isalnum(static_cast<unsigned char>(prefix.front())) == 0 || prefix.ends_with('.') ||
                          prefix.size() > kDebeziumPrefixBytesMax || !std::ranges::all_of(prefix, is_allowed))) {
    job.keys.refuse(key,
                    "use at most 100 letters, digits, dots, hyphens and underscores, start with a letter or digit, and end without a dot");
    return "";
  }
  return prefix;
}

void translate_debezium_topics(Job& job, const std::string& prefix) {
  job.plugin_config["topic_prefix"] = prefix;
  const auto own = store::kafka::from_kafka_name(prefix + ".sluice-position", "");
  if (!own) return;
  job.streams.push_back(boost::json::object{{"stream", own->stream}, {"topic", own->topic}});
  if (own->stream != store::kafka::kVerbatimStream) debezium_options(job)["stream"] = own->stream;
}

bool creates_partitioned_topics(Keys& keys) {
  return std::ranges::any_of(keys.matching("topic.creation.*.partitions"),
                             [&](const std::string& key) { return keys.peek(key) != "1" && keys.peek(key) != "-1"; });
}

void translate_debezium_heartbeats(Job& job, const std::string& prefix) {
  Keys& keys = job.keys;
  const std::int64_t interval = keys.take_integer("heartbeat.interval.ms", 0, kDebeziumHeartbeatMsMax).value_or(0);
  if (interval == 0) {
    for (const char* key : {"heartbeat.action.query", "heartbeat.topics.prefix", "topic.heartbeat.*"})
      keys.harmless(key, "heartbeats are off");
    return;
  }
  std::string key = debezium_key(keys, "topic.heartbeat.prefix", "heartbeat.topics.prefix");
  std::string topic = fmt::format("{}.{}", keys.take(key, "__debezium-heartbeat"), prefix);
  if (std::string name = keys.take("topic.heartbeat.name", ""); !name.empty()) {
    key = "topic.heartbeat.name";
    topic = std::move(name);
  }
  job.streams.push_back(stream_entry(keys, key, topic));
  debezium_options(job)["heartbeat_interval"] = milliseconds_text(interval);
  if (const auto query = keys.take_verbatim("heartbeat.action.query")) debezium_options(job)["heartbeat_action_query"] = *query;
}

// Splits at each comma without a backslash.
std::vector<std::string> split_debezium_list(std::string_view text) {
  std::vector<std::string> items(1);
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == ',') {
      items.emplace_back();
      continue;
    }
    if (text[at] == '\\' && at + 1 < text.size()) {
      ++at;
      if (text[at] != ',') items.back() += '\\';
    }
    items.back() += text[at];
  }
  for (std::string& item : items) item = std::string(trimmed(item));
  std::erase(items, "");
  return items;
}

// `kind` is the first part of the keys, and `setting` that of Sluice's settings.
void translate_debezium_lists(Job& job, std::string_view kind, std::string_view setting) {
  Keys& keys = job.keys;
  std::string earlier;
  for (const auto& [side, old_name] : {std::pair("include", "whitelist"), std::pair("exclude", "blacklist")}) {
    const std::string key = debezium_key(keys, fmt::format("{}.{}.list", kind, side), fmt::format("{}.{}", kind, old_name));
    boost::json::array expressions;
    for (const std::string& item : split_debezium_list(keys.take(key, "")))
      expressions.emplace_back(re2_pattern(keys, key, item).value_or(""));
    if (expressions.empty()) continue;
    if (!earlier.empty()) keys.refuse(key, fmt::format("Debezium does not allow it together with {}", earlier));
    if (key.ends_with(old_name) && keys.has("topic.prefix"))
      job.warnings.push_back(fmt::format("{} is applied, although Debezium 2 and 3 ignore it", key));
    earlier = key;
    debezium_options(job)[fmt::format("{}_{}_list", setting, side)] = std::move(expressions);
  }
}

// The plugin replaces the nulls in the converter's place, so that records need no conversion, and the status can name the column.
void translate_debezium_nulls(Job& job) {
  // A transform with this option must see the nulls.
  if (job.value_converter.replaces_nulls && job.keys.matching("transforms.*.replace.null.with.default").empty()) {
    debezium_options(job)["replace_null_with_default"] = true;
  } else {
    job.value_format = boost::json::object{{"type", "JsonConverter"}, {"replace.null.with.default", false}};
  }
}

void translate_debezium_encodings(Job& job) {
  Keys& keys = job.keys;
  const auto copy = [&](std::string key, const std::vector<std::string_view>& values) {
    if (!keys.has(key)) return;
    const std::string value = keys.take_choice(key, values);
    std::ranges::replace(key, '.', '_');
    debezium_options(job)[key] = value;
  };
  copy("decimal.handling.mode", {"precise", "double", "string"});
  copy("time.precision.mode", {"adaptive", "adaptive_time_microseconds", "connect", "isostring", "microseconds"});
  copy("binary.handling.mode", {"bytes", "base64", "base64-url-safe", "hex"});
  copy("bigint.unsigned.handling.mode", {"long", "precise"});
  copy("interval.handling.mode", {"numeric", "string"});
  copy("hstore.handling.mode", {"json", "map"});
  if (!keys.has("topic.prefix")) debezium_options(job)["schema_name_adjustment_mode"] = "avro";  // Debezium 1's default
  copy("schema.name.adjustment.mode", {"none", "avro"});
  if (!keys.take_bool("tombstones.on.delete", true)) job.plugin_config["tombstones"] = false;

  const bool includes = keys.take_choice("truncate.handling.mode", {"skip", "include"}) == "include";
  if (keys.take_choice("skipped.operations", {"t", "none"}) == "none" || includes) {
    debezium_options(job)["skipped_operations"] = "none";
    job.warnings.emplace_back("a truncate event also precedes each snapshot of a table, and all events use partition 0");
    if (creates_partitioned_topics(keys))
      keys.refuse(includes ? "truncate.handling.mode" : "skipped.operations", "truncate events need topics with one partition");
  } else {
    // Whatever topic.creation says, a table's topic may exist with several partitions.
    debezium_options(job)["partition_by_key"] = true;
  }

  // The plugin writes both of JsonConverter's forms itself.
  const boost::json::value plain = json_converter(/*schemas_enable=*/false);
  const bool is_plain = job.transforms.empty() && job.key_converter.format == plain && job.value_converter.format == plain;
  if (is_plain) debezium_options(job)["schemas_enable"] = false;
  job.key_format = job.value_format = json_converter(!is_plain);
  translate_debezium_nulls(job);
}

void translate_debezium_snapshots(Job& job, bool is_mysql) {
  std::vector<std::string_view> modes{"initial", "always", "when_needed", "no_data", "schema_only"};
  // For MySQL, `never` reads the binary log from its start.
  if (!is_mysql) modes.insert(modes.end(), {"never", "exported"});
  const std::string mode = job.keys.take_choice("snapshot.mode", modes);
  if (mode == "always") debezium_options(job)["snapshot_always"] = true;
  if (mode == "no_data" || mode == "schema_only" || mode == "never") job.plugin_config["snapshot"] = false;
  if (mode == "when_needed")
    job.warnings.emplace_back(
        "snapshot.mode: if the server has lost the position, the connector stops and asks before it takes a snapshot");
}

void translate_debezium_signals(Job& job, const std::string& prefix) {
  Keys& keys = job.keys;
  std::vector<std::string> channels = keys.take_list("signal.enabled.channels");
  if (!keys.has("signal.enabled.channels")) {
    channels = {"source"};
    if (!keys.has("topic.prefix") && keys.has("signal.kafka.topic")) channels.emplace_back("kafka");
  }
  for (const std::string& channel : channels) {
    if (channel == "source") {
      std::string table = keys.take("signal.data.collection", "");
      std::erase_if(table, [](char c) { return c == '"' || c == '`'; });
      if (table.empty()) continue;
      if (std::ranges::count(table, '.') == 1) {
        debezium_options(job)["signal_data_collection"] = table;
      } else {
        job.warnings.emplace_back("signal.data.collection: no signal can arrive; name one table, with its schema or database");
      }
    } else if (channel == "kafka") {
      const std::string topic = keys.take("signal.kafka.topic", prefix + "-signal");
      debezium_options(job)["signal_kafka_topic"] = topic;
      job.warnings.emplace_back(store::kafka::from_kafka_name(topic, "")
                                    ? "signals are read from Sluice's own topic, whatever signal.kafka.bootstrap.servers names"
                                    : "signal.kafka.topic is not a valid topic name, so no signal can arrive through it");
    } else {
      job.warnings.emplace_back("signal.enabled.channels: Sluice reads signals only from the channels source and kafka");
    }
  }
  keys.harmless("signal.data.collection", "Sluice's snapshots write no watermarks");
  for (const char* key : {"signal.kafka.*", "signal.consumer.*", "signal.poll.interval.ms", "signal.emit.*"})
    keys.harmless(key, "Sluice needs no Kafka client for signals");
}

void accept_debezium_tuning(Keys& keys) {
  constexpr auto kTuning = std::to_array<std::string_view>({"max.batch.size",
                                                            "max.queue.size*",
                                                            "poll.*",
                                                            "query.fetch.size",
                                                            "queue.provider.type",
                                                            "memory.management.*",
                                                            "snapshot.delay.ms",
                                                            "snapshot.fetch.size",
                                                            "snapshot.lock*",
                                                            "*snapshot.max.threads*",
                                                            "snapshot.isolation.mode",
                                                            "snapshot.tables.order.by.row.count",
                                                            "streaming.delay.ms",
                                                            "incremental.snapshot.*",
                                                            "read.only",
                                                            "retriable.restart.*",
                                                            "errors.max.retries",
                                                            "executor.shutdown.timeout.ms",
                                                            "connection.validation.timeout.ms",
                                                            "database.query.timeout.ms",
                                                            "database.tcpKeepAlive",
                                                            "custom.metric.tags",
                                                            "custom.sanitize.pattern",
                                                            "statistics.metrics.enabled",
                                                            "internal.advanced.metrics.enable"});
  for (const std::string_view key : kTuning) keys.harmless(key, "it tunes Debezium's own reading and reporting");
  for (const char* key : {"schema.history.*", "database.history", "database.history.*"})
    keys.harmless(key, "Sluice keeps table definitions in the connector's state");
  keys.harmless("extended.headers.enabled", "Sluice writes no __debezium.context headers");
  for (const char* key : {"event.processing.failure.handling.mode", "event.converting.failure.handling.mode",
                          "event.deserialization.failure.handling.mode", "inconsistent.schema.handling.mode"})
    keys.harmless(key, "Sluice reports a change that it cannot write in the table's status");
}

void refuse_debezium_features(Keys& keys) {
  keys.only("snapshot.include.collection.list", {""}, "the first snapshot reads every captured table");
  keys.unsupported({"converters", "post.processors", "sourceinfo.struct.maker"}, "Sluice cannot load Java classes");
  constexpr std::string_view kNotifications = "notification.enabled.channels";
  if (keys.peek(kNotifications).value_or("").contains("sink")) keys.refuse(kNotifications, "Sluice writes no topic of notifications");
  keys.harmless(kNotifications, "Sluice shows snapshots in the connector's status");
  keys.only("provide.transaction.metadata", {"false"}, "Sluice writes no transaction topic and no transaction block");
  keys.only("source.struct.version", {"v2"}, "Sluice writes the present form of `source`");
  keys.only("topic.delimiter", {"."}, "the parts of a topic's name are joined by dots");
}

void refuse_debezium_table_features(Job& job) {
  Keys& keys = job.keys;
  keys.unsupported({"column.mask.with.*.chars", "column.mask.hash.*"},
                   "masks and hashes are not supported; exclude the column, or use the transform MaskField");
  keys.unsupported({"column.truncate.to.*.chars"}, "Sluice does not shorten values");
  keys.unsupported({"snapshot.select.statement.overrides"}, "a snapshot reads whole tables");
  keys.unsupported({"database.initial.statements"}, "Sluice runs no statements of yours on its connections");
  // These add parameters to the schemas, which a converter without schemas omits.
  if (job.key_converter.has_schema || job.value_converter.has_schema)
    keys.unsupported({"column.propagate.source.type", "datatype.propagate.source.type"},
                     "Sluice's schemas do not name the database's types");
  keys.only("message.key.columns", {""}, "the key is always the table's primary key or replica identity");
  keys.only("skip.messages.without.change", {"false"}, "Sluice sends every update");
  keys.only("field.name.adjustment.mode", {"none"}, "fields have the names of their columns");
  keys.only("sanitize.field.names", {"false"}, "fields have the names of their columns");
  keys.only("include.schema.comments", {"false"}, "Sluice's schemas have no comments");
  keys.only("table.ignore.builtin", {"true"}, "Sluice does not capture the server's own tables");
  keys.only("snapshot.query.mode", {"select_all"}, "a snapshot reads whole tables");
  for (const char* key : {"unavailable.value.placeholder", "toasted.value.placeholder"})
    keys.only(key, {"__debezium_unavailable_value"}, "the placeholder is fixed");
}

}  // namespace

void translate_debezium_capture(Job& job, std::string_view container) {
  Keys& keys = job.keys;
  job.plugin_config["envelope"] = "debezium";
  debezium_options(job)["drop_in"] = true;
  const std::string prefix = take_debezium_prefix(job, "database.server.name");
  translate_debezium_topics(job, prefix);
  translate_debezium_heartbeats(job, prefix);
  translate_debezium_lists(job, container, "schema");
  translate_debezium_lists(job, "table", "table");
  translate_debezium_lists(job, "column", "column");
  translate_debezium_encodings(job);
  if (job.keys.peek("database.hostname").value_or("").contains('@'))
    job.keys.refuse("database.hostname", "the value cannot contain a login; set database.user and database.password");
  translate_debezium_snapshots(job, container == "database");
  translate_debezium_signals(job, prefix);
  accept_debezium_tuning(keys);
  refuse_debezium_features(keys);
  refuse_debezium_table_features(job);
  keys.only("topic.naming.strategy",
            {container == "database" ? "io.debezium.schema.DefaultTopicNamingStrategy" : "io.debezium.schema.SchemaTopicNamingStrategy"},
            "another strategy is Java code; use the transform RegexRouter");
}

void translate_debezium_collections(Job& job) {
  job.plugin_config["envelope"] = "debezium";
  const std::string prefix = take_debezium_prefix(job, "mongodb.name");
  translate_debezium_topics(job, prefix);
  translate_debezium_heartbeats(job, prefix);
  translate_debezium_lists(job, "database", "database");
  translate_debezium_lists(job, "collection", "collection");
  translate_debezium_signals(job, prefix);
  accept_debezium_tuning(job.keys);
  refuse_debezium_features(job.keys);

  job.keys.ignore("heartbeat.action.query", "only Debezium's SQL connectors have this option");
  debezium_options(job).erase("heartbeat_action_query");
  boost::json::value interval = debezium_options(job)["heartbeat_interval"];
  debezium_options(job).erase("heartbeat_interval");
  if (!interval.is_null()) job.plugin_config["heartbeat_interval"] = std::move(interval);
}

}  // namespace sluice::connect
