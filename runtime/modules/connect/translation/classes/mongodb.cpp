// SPDX-License-Identifier: Apache-2.0
// MongoDB's MongoSinkConnector.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>

#include "runtime/modules/connect/translation/classes/classes.hpp"

namespace sluice::connect {
namespace {

constexpr std::string_view kMongoOverridePrefix = "topic.override.";

struct MongoStrategy {
  std::string_view name;
  std::string_view setting;
  bool is_business_key = false;
};
// The first of each list is the default.
constexpr auto kMongoIdStrategies = std::to_array<MongoStrategy>({{"BsonOidStrategy", "object_id"},
                                                                  {"UuidStrategy", "uuid"},
                                                                  {"KafkaMetaDataStrategy", "position"},
                                                                  {"FullKeyStrategy", "key"},
                                                                  {"ProvidedInKeyStrategy", "key_id"},
                                                                  {"PartialKeyStrategy", "key_fields"},
                                                                  {"ProvidedInValueStrategy", "value_id"},
                                                                  {"PartialValueStrategy", "value_fields"}});
constexpr auto kMongoWriteStrategies =
    std::to_array<MongoStrategy>({{"DefaultWriteModelStrategy", "replace"},
                                  {"ReplaceOneDefaultStrategy", "replace"},
                                  {"InsertOneDefaultStrategy", "insert"},
                                  {"UpdateOneDefaultStrategy", "update"},
                                  {"UpdateOneTimestampsStrategy", "update_with_timestamps"},
                                  {"ReplaceOneBusinessKeyStrategy", "replace", true},
                                  {"UpdateOneBusinessKeyTimestampStrategy", "update_with_timestamps", true}});
constexpr auto kMongoTuningKeys =
    std::to_array<std::string_view>({"max.batch.size", "bulk.write.ordered", "rate.limiting.timeout", "rate.limiting.every.n",
                                     "max.num.retries", "retries.defer.timeout", "mongo.errors.log.enable"});

// A topic can override these settings too.
constexpr auto kMongoDocumentKeys = std::to_array<std::string_view>(
    {"database", "namespace.mapper", "document.id.strategy", "document.id.strategy.overwrite.existing", "document.id.strategy.uuid.format",
     "projection.type", "projection.list", "writemodel.strategy", "delete.on.null.values", "post.processor.chain",
     "field.value.transformer", "change.data.capture.handler", "timeseries.timefield", "errors.tolerance"});

MongoStrategy take_mongo_strategy(Keys& keys, std::string_view key, std::string_view package, std::span<const MongoStrategy> supported) {
  const std::string given = keys.take(key, "");
  std::vector<std::string_view> names;
  for (const MongoStrategy& strategy : supported) {
    if (given.empty() || given == fmt::format("com.mongodb.kafka.connect.sink.{}.{}", package, strategy.name)) return strategy;
    names.push_back(strategy.name);
  }
  keys.refuse(key, fmt::format("the supported classes of com.mongodb.kafka.connect.sink.{} are {}", package, fmt::join(names, ", ")));
  return supported.front();
}

// `side` is "key" or "value". The connector falls back to the post-processor's keys.
boost::json::array take_mongo_id_fields(Keys& keys, std::string_view side) {
  const auto key_for = [&](std::string_view suffix) {
    const std::string own = fmt::format("document.id.strategy.partial.{}.projection.{}", side, suffix);
    const std::string shared = fmt::format("{}.projection.{}", side, suffix);
    return keys.take(own, "").empty() && keys.has(shared) ? shared : own;
  };
  const std::string type = key_for("type");
  if (!keys.require(type).empty()) keys.take_choice(type, {"AllowList", "WhiteList"});
  const std::string list = key_for("list");
  const std::vector<std::string> fields = keys.take_list(list);
  if (fields.empty() || std::ranges::any_of(fields, [](const std::string& field) { return field.contains('*'); }))
    keys.refuse(list, "list the fields of the id, without wildcards");
  boost::json::array paths(fields.begin(), fields.end());
  return paths;
}

boost::json::object take_mongo_strategies(Job& job) {
  Keys& keys = job.keys;
  const std::string_view id = take_mongo_strategy(keys, "document.id.strategy", "processor.id.strategy", kMongoIdStrategies).setting;
  const MongoStrategy write = take_mongo_strategy(keys, "writemodel.strategy", "writemodel.strategy", kMongoWriteStrategies);
  const bool is_binary = keys.take_choice("document.id.strategy.uuid.format", {"string", "binary"}) == "binary";
  boost::json::object bson{{"id", id == "uuid" && is_binary ? "binary_uuid" : id}, {"write", write.setting}};
  if (id.ends_with("_fields")) bson["id_fields"] = take_mongo_id_fields(keys, id.substr(0, id.find('_')));
  if (keys.take_bool("document.id.strategy.overwrite.existing", false)) bson["overwrite_id"] = true;
  if (id == "position") {
    job.warnings.emplace_back(
        "document.id.strategy: a topic whose offsets start again at 0 overwrites the collection's documents; "
        "import the Kafka topic with its offsets, or use a new collection");
  }
  if (write.is_business_key) bson["business_key"] = true;
  if (id.starts_with("key")) job.key_format = "BsonConverter";
  if (keys.take_bool("delete.on.null.values", false)) {
    bson["delete_on_tombstone"] = true;
    if (!id.starts_with("key") || write.is_business_key)
      keys.refuse("delete.on.null.values",
                  "a delete needs FullKeyStrategy, PartialKeyStrategy or ProvidedInKeyStrategy, and no business key");
  }
  keys.only("delete.writemodel.strategy", {"com.mongodb.kafka.connect.sink.writemodel.strategy.DeleteOneDefaultStrategy"},
            "only DeleteOneDefaultStrategy is supported");
  for (const std::string& key : keys.matching("document.id.strategy.partial.*")) {
    if (!keys.is_used(key)) keys.harmless(key, "the id strategy does not read it");
  }
  return bson;
}

// An empty name means the topic's.
std::string take_mongo_collection(Keys& keys, std::string_view key, std::string_view topic) {
  const std::string name = keys.take(key, "");
  if (name.find_first_of("{}$") != std::string::npos) keys.refuse(key, "a collection's name cannot contain braces or $");
  return name.empty() ? std::string(topic) : name;
}

// A topic's name may contain dots, so the setting is recognized by the end of the key.
void take_mongo_overrides(Job& job) {
  Keys& keys = job.keys;
  const std::vector<std::string> all = keys.matching("*");
  for (const std::string& key : keys.matching("topic.override.*")) {
    const std::string_view rest = std::string_view(key).substr(kMongoOverridePrefix.size());
    const auto overrides = [&](std::string_view setting) { return rest.ends_with(fmt::format(".{}", setting)); };
    if (overrides("collection")) {
      const std::string_view topic = rest.substr(0, rest.rfind('.'));
      subtable(job.plugin_config, "topic_collections")[topic] = take_mongo_collection(keys, key, topic);
    } else if (std::ranges::any_of(kMongoTuningKeys, overrides)) {
      keys.harmless(key, "it tunes batching, retries or logging");
    } else if (std::ranges::any_of(all, [&](const std::string& other) { return overrides(other) && keys.peek(other) == keys.peek(key); })) {
      keys.harmless(key, "it repeats the connector's value");
    } else if (std::ranges::any_of(kMongoDocumentKeys, overrides)) {
      keys.refuse(key, "only a topic's collection can be overridden; give this topic a connector of its own");
    }
  }
}

void refuse_mongo_processing(Keys& keys) {
  keys.only("post.processor.chain", {"com.mongodb.kafka.connect.sink.processor.DocumentIdAdder", ""},
            "post-processors are not supported; use the transforms ReplaceField and InsertField");
  for (const char* key : {"key.projection.type", "value.projection.type", "field.renamer.mapping", "field.renamer.regexp"}) {
    if (!keys.is_used(key)) keys.only(key, {"none", "", "[]"}, "post-processors are not supported; use the transform ReplaceField");
  }
  keys.unsupported({"field.value.transformer"}, "Sluice cannot load Java classes");
  keys.only("mongo.custom.auth.mechanism.enable", {"false"}, "Sluice cannot load Java classes");
  keys.only("csfle.enabled", {"false"}, "Sluice does not encrypt fields");
  keys.only("namespace.mapper", {"com.mongodb.kafka.connect.sink.namespace.mapping.DefaultNamespaceMapper"},
            "only DefaultNamespaceMapper is supported; after the import, `collection` can be a template such as {field.NAME}");
  keys.only("change.data.capture.handler", {""}, "CDC handlers are not supported; use ExtractNewRecordState, or mongodb_sink's cdc mode");
  keys.only("timeseries.timefield", {""}, "Sluice creates no time series collection; create it, and use InsertOneDefaultStrategy");
}

void translate_mongo_sink(Job& job) {
  Keys& keys = job.keys;
  job.plugin = "mongodb_sink";
  job.value_format = "BsonConverter";
  job.plugin_config["url"] = keys.take_verbatim("connection.uri").value_or("mongodb://localhost:27017");
  job.plugin_config["database"] = keys.require("database");
  job.plugin_config["collection"] = take_mongo_collection(keys, "collection", "{kafka_topic}");
  job.plugin_config["mode"] = "bson";
  job.plugin_config["bson"] = take_mongo_strategies(job);
  take_mongo_overrides(job);
  refuse_mongo_processing(keys);
  keys.only("mongo.errors.tolerance", {job.tolerates_errors ? "all" : "none"},
            "it must equal errors.tolerance, which applies to all errors");
  for (const std::string_view key : kMongoTuningKeys) keys.harmless(key, "it tunes batching, retries or logging");
  keys.harmless("server.api.*", "Sluice's writes are the same in every API version");
  keys.unsupported({"connection.ssl.keystore", "connection.ssl.truststore"},
                   "Sluice reads PEM files, not Java key stores; remove the key, and set tls.* in the imported file");
}

}  // namespace

std::vector<ConnectorClass> mongodb_classes() {
  return {{{"com.mongodb.kafka.connect.MongoSinkConnector"}, false, translate_mongo_sink}};
}

}  // namespace sluice::connect
