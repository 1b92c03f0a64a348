// SPDX-License-Identifier: Apache-2.0
// MongoDB's MongoSourceConnector and Debezium's MongoDbConnector.
#include <fmt/format.h>
#include <re2/re2.h>

#include "runtime/modules/connect/translation/classes/classes.hpp"
#include "runtime/modules/connect/translation/classes/debezium_common.hpp"
#include "runtime/modules/connect/translation/classes/mongodb_pipeline.hpp"

namespace sluice::connect {
namespace {

constexpr std::int64_t kMongoHeartbeatMsMax = 86'400'000;
constexpr std::string_view kMongoKeyStores =
    "Sluice reads PEM files, not Java key stores; remove the key, and set tls.* in the imported file";

void begin_mongo_source(Job& job, std::string_view pipeline_key) {
  job.plugin = "mongodb_source";
  job.plugin_config["route_by_collection"] = true;
  job.plugin_config["connect_schemas"] = true;
  job.key_format = job.value_format = json_converter(/*schemas_enable=*/true);
  for (const auto& [key, kind] :
       {std::pair("key.converter", job.key_converter.kind), std::pair("value.converter", job.value_converter.kind)}) {
    if (kind == ConverterKind::kBytes && job.transforms.empty())
      job.keys.refuse(key, "ByteArrayConverter cannot write this connector's JSON, in Connect either; use another converter");
  }
  const std::string pipeline = job.keys.take(pipeline_key, "");
  if (pipeline.empty()) return;
  if (const auto json = mongodb_pipeline_json(pipeline)) {
    job.plugin_config["pipeline"] = *json;
  } else {
    job.keys.refuse(pipeline_key,
                    R"(write an array of stages; replace calls such as ISODate(...) with Extended JSON such as {"$date": ...})");
  }
}

// A plugin's topics are all in one stream, but without a prefix each database is a stream. A router before the connector's own transforms
// gives the records their Kafka names. The position's topic then does not depend on the prefix either.
void translate_mongo_topics(Job& job) {
  Keys& keys = job.keys;
  const std::string prefix = keys.take("topic.prefix", "");
  const std::string suffix = keys.take("topic.suffix", "");
  (void)stream_entry(keys, "topic.prefix", prefix + "a");
  (void)stream_entry(keys, "topic.suffix", "a" + suffix);
  const std::string replacement = fmt::format("{}{}$1{}{}", prefix, prefix.empty() ? "" : ".", suffix.empty() ? "" : ".", suffix);
  job.streams.emplace_back(boost::json::object{{"stream", "sluice-position"}, {"topic", job.key}});
  job.transforms.insert(
      job.transforms.begin(),
      boost::json::object{
          {"type", "RegexRouter"}, {"name", "topic.prefix"}, {"regex", "sluice-position[.](.*)"}, {"replacement", replacement}});
  keys.only("topic.separator", {"."}, "the parts of a topic's name are joined by dots; use the transform RegexRouter");
  keys.only("topic.namespace.map", {"", "{}"}, "use the transform RegexRouter to rename topics");
  keys.only("topic.mapper", {"com.mongodb.kafka.connect.source.topic.mapping.DefaultTopicMapper"}, "another mapper is Java code");

  const std::int64_t interval = keys.take_integer("heartbeat.interval.ms", 0, kMongoHeartbeatMsMax).value_or(0);
  if (interval == 0) return keys.harmless("heartbeat.topic.name", "heartbeats are off");
  job.streams.emplace_back(stream_entry(keys, "heartbeat.topic.name", keys.take("heartbeat.topic.name", "__mongodb_heartbeats")));
  job.plugin_config["heartbeat_interval"] = milliseconds_text(interval);
}

std::string take_mongo_image(Keys& keys, std::string_view key, std::string_view further_choice) {
  if (keys.take(key, "").empty()) return "off";
  const std::string choice = keys.take_choice(key, {"default", further_choice, "whenAvailable", "required"});
  if (choice == "updateLookup") return "lookup";
  if (choice == "whenAvailable") return "when_available";
  return choice == "default" ? "off" : choice;
}

void translate_mongo_output(Job& job) {
  Keys& keys = job.keys;
  boost::json::object& config = job.plugin_config;
  config["full_document"] = take_mongo_image(keys, "change.stream.full.document", "updateLookup");
  config["pre_image"] = take_mongo_image(keys, "change.stream.full.document.before.change", "off");
  config["tombstones"] = keys.take_bool("publish.full.document.only.tombstone.on.delete", false);
  if (keys.take_bool("publish.full.document.only", false)) {
    config["envelope"] = "document";
    config["full_document"] = "lookup";
  }
  const std::string package = "com.mongodb.kafka.connect.source.json.formatter.";
  const std::string formatter =
      keys.take_choice("output.json.formatter", {package + "DefaultJson", package + "ExtendedJson", package + "SimplifiedJson"});
  config["json_format"] = "legacy";
  if (formatter.ends_with("ExtendedJson")) config["json_format"] = "canonical";
  if (formatter.ends_with("SimplifiedJson")) config["json_format"] = "simplified";
  for (const char* key : {"output.format.key", "output.format.value"}) keys.only(key, {"json"}, "only the format json is supported");
  keys.harmless("output.schema.*", "it applies only to the format schema");
  keys.only("change.stream.document.key.as.key", {"true"}, "a record's key is the document's key");
  keys.only("change.stream.show.expanded.events", {"false"}, "Sluice does not request expanded events");
  keys.only("collation", {"", "{}"}, "Sluice sets no collation");
}

void translate_mongo_startup(Job& job) {
  Keys& keys = job.keys;
  bool copies = keys.take_bool("copy.existing", false);
  if (!keys.take("startup.mode", "").empty()) copies = keys.take_choice("startup.mode", {"latest", "copy_existing"}) == "copy_existing";
  job.plugin_config["snapshot"] = copies;
  keys.harmless("startup.mode.timestamp.*", "it applies only to the mode timestamp");
  if (!copies) return keys.harmless("*copy.existing.*", "the connector copies nothing");
  for (const std::string prefix : {"copy.existing.", "startup.mode.copy.existing."}) {
    for (const char* option : {"max.threads", "queue.size", "allow.disk.use"}) keys.harmless(prefix + option, "it tunes the copy");
    for (const char* option : {"pipeline", "namespace.regex"})
      keys.only(prefix + option, {"", "[]"}, "only `pipeline` can filter the copy");
  }
}

void translate_mongo_source(Job& job) {
  Keys& keys = job.keys;
  begin_mongo_source(job, "pipeline");
  job.plugin_config["url"] = keys.take_verbatim("connection.uri").value_or("mongodb://localhost:27017,localhost:27018,localhost:27019");
  const std::string database = keys.take("database", "");
  const std::string collection = keys.take("collection", "");
  job.plugin_config["database"] = database;
  if (!database.empty()) job.plugin_config["collection"] = collection;
  const std::string partition = keys.take("offset.partition.name", "");
  job.plugin_config["position_name"] =
      partition.empty() ? fmt::format("{}{}{}", database, collection.empty() ? "" : ".", collection) : partition;
  translate_mongo_topics(job);
  translate_mongo_output(job);
  translate_mongo_startup(job);
  if (keys.take_choice("mongo.errors.tolerance", {"none", "all"}) == "all" || job.tolerates_errors)
    job.warnings.emplace_back("errors.tolerance: if the server has lost the position, the connector stops instead of skipping changes");
  for (const char* key : {"batch.size", "poll.max.batch.size", "poll.await.time.ms", "mongo.errors.log.enable", "provider"})
    keys.harmless(key, "it tunes batching or logging");
  keys.harmless("*errors.deadletterqueue.topic.name", "it gets the events that do not fit a schema, and the format json has none");
  keys.harmless("server.api.*", "the events are the same in every API version");
  keys.unsupported({"connection.ssl.keystore", "connection.ssl.truststore"}, kMongoKeyStores);
  keys.only("mongo.custom.auth.mechanism.enable", {"false"}, "Sluice cannot load Java classes");
}

// Before version 2.2, a configuration could list its servers as [[SHARD=]REPLICA_SET/]HOST[:PORT],...
std::string url_of_debezium_mongo_hosts(Keys& keys) {
  static const RE2 kHosts(R"((?:(?:[\w.-]+=)?([\w.-]+)/)?([\w.:\[\]-]+(?:,[\w.:\[\]-]+)*),?)");
  std::string text = keys.take("mongodb.hosts", "");
  std::erase(text, ' ');
  std::string replica_set;
  std::string hosts;
  if (!RE2::FullMatch(text, kHosts, &replica_set, &hosts)) {
    keys.refuse("mongodb.hosts",
                "write HOST:PORT,HOST:PORT with an optional REPLICA_SET/ before it; for a sharded cluster, list its routers");
    return "";
  }
  const bool is_direct = !keys.take_bool("mongodb.members.auto.discover", true) && !hosts.contains(',');
  return fmt::format("mongodb://{}/?directConnection={}{}", hosts, is_direct,
                     is_direct || replica_set.empty() ? "" : "&replicaSet=" + replica_set);
}

void translate_debezium_mongo_login(Job& job) {
  Keys& keys = job.keys;
  std::string url = keys.take_verbatim("mongodb.connection.string").value_or("");
  if (!url.empty()) {
    keys.harmless("mongodb.hosts", "mongodb.connection.string replaces it");
  } else if (keys.has("mongodb.hosts")) {
    url = url_of_debezium_mongo_hosts(keys);
  } else {
    keys.refuse("mongodb.connection.string", "a value is required");
  }
  job.plugin_config["url"] = url;
  const std::string source = keys.take("mongodb.authsource", "admin");
  if (const auto user = keys.take_verbatim("mongodb.user")) {
    job.plugin_config["username"] = *user;
    job.plugin_config["auth_source"] = source;
  }
  if (const auto password = keys.take_verbatim("mongodb.password")) job.plugin_config["password"] = *password;
  if (keys.take_bool("mongodb.ssl.enabled", false)) subtable(job.plugin_config, "tls")["enabled"] = true;
  keys.only("mongodb.ssl.invalid.hostname.allowed", {"false"}, "Sluice verifies the server's host name");
  keys.unsupported({"mongodb.ssl.keystore", "mongodb.ssl.truststore"}, kMongoKeyStores);
  keys.only("mongodb.authentication.class", {"io.debezium.connector.mongodb.connection.DefaultMongoDbAuthProvider"},
            "Sluice cannot load Java classes");
  for (const char* key : {"mongodb.*.ms", "cursor.max.await.time.ms"}) keys.harmless(key, "it tunes the Java driver");
}

void translate_debezium_mongo_capture(Job& job) {
  Keys& keys = job.keys;
  boost::json::object& config = job.plugin_config;
  const std::string mode = keys.take_choice("capture.mode", {"change_streams_update_full", "change_streams",
                                                             "change_streams_with_pre_image", "change_streams_update_full_with_pre_image"});
  if (keys.take_choice("capture.mode.full.update.type", {"lookup", "post_image"}) == "post_image")
    config["full_document"] = "when_available";
  if (!mode.contains("update_full")) config["full_document"] = "off";
  if (mode.ends_with("pre_image")) config["pre_image"] = "when_available";
  if (keys.take_choice("capture.scope", {"deployment", "database"}) == "database") config["database"] = keys.require("capture.target");
  keys.harmless("capture.target", "the scope is the deployment");
  config["snapshot"] = keys.take_choice("snapshot.mode", {"initial", "no_data", "never"}) == "initial";
  config["tombstones"] = keys.take_bool("tombstones.on.delete", true);
}

void translate_debezium_mongo(Job& job) {
  Keys& keys = job.keys;
  begin_mongo_source(job, "cursor.pipeline");
  translate_debezium_mongo_login(job);
  translate_debezium_collections(job);
  translate_debezium_mongo_capture(job);
  keys.only("skipped.operations", {"t", "none"}, "filter the operations with cursor.pipeline");
  keys.unsupported({"field.exclude.list", "field.blacklist", "field.renames"},
                   "use cursor.pipeline, or the transforms ExtractNewDocumentState and ReplaceField");
  keys.unsupported({"snapshot.collection.filter.overrides"}, "a snapshot reads whole collections");
  keys.unsupported({"capture.start.op.time"}, "Sluice starts at the present");
  keys.only("filters.match.mode", {"regex"}, "write the lists as regular expressions");
  keys.only("cursor.pipeline.order", {"internal_first"}, "the pipeline runs after the include and exclude lists");
  keys.only("cursor.oversize.handling.mode", {"fail"}, "Sluice stops at an event above 16 MiB");
  keys.only("json.serialization.mode", {"legacy"}, "Sluice writes Debezium's default JSON");
  keys.only("schema.name.adjustment.mode", {"none"}, "a schema has the name of its topic");
  keys.only("topic.naming.strategy", {"io.debezium.schema.DefaultTopicNamingStrategy"},
            "another strategy is Java code; use the transform RegexRouter");
}

}  // namespace

std::vector<ConnectorClass> mongodb_source_classes() {
  return {{{"com.mongodb.kafka.connect.MongoSourceConnector"}, true, translate_mongo_source},
          {{"io.debezium.connector.mongodb.MongoDbConnector"}, true, translate_debezium_mongo}};
}

}  // namespace sluice::connect
