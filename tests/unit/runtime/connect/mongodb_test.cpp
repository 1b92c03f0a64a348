// SPDX-License-Identifier: Apache-2.0
// tests/servers/connect/mongodb_test.py compares the documents with the original connector's.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "runtime/modules/connect/translation/classes/mongodb_pipeline.hpp"
#include "tests/unit/runtime/connect/translated.hpp"

namespace sluice::connect {
namespace {

Translated mongo_sink(Properties changes = {}) {
  return Translated({{"connector.class", "MongoSinkConnector"}, {"topics", "shop.orders"}, {"database", "shop"}}, std::move(changes),
                    {{"key.converter", "StringConverter"}, {"value.converter", "JsonConverter"}});
}

TEST(MongoSinkClass, DefaultsToObjectIdsInTheTopicsCollection) {
  const Translated job = mongo_sink();
  EXPECT_EQ(job.at("/plugin_config/collection"), "{kafka_topic}");
  EXPECT_EQ(job.at("/plugin_config/bson"), R"({"id":"object_id","write":"replace"})");
  EXPECT_EQ(job.at("/output_format"), "BsonConverter");
  EXPECT_EQ(job.at("/output_key_format"), "absent");
}

TEST(MongoSinkClass, ATopicOverridesOnlyItsCollection) {
  EXPECT_EQ(mongo_sink({{"topic.override.shop.orders.collection", "o"}}).at("/plugin_config/topic_collections"), R"({"shop.orders":"o"})");
  const std::string key = "topic.override.shop.orders.database";
  EXPECT_EQ(mongo_sink({{key, "shop"}}).use(key), "harmless");
  EXPECT_EQ(mongo_sink({{key, "other"}}).use(key), "refused");
}

TEST(MongoSinkClass, IdsFromOffsetsAreWarnedOf) {
  const auto warns = testing::Contains(testing::HasSubstr("offsets start again"));
  const std::string strategy = "com.mongodb.kafka.connect.sink.processor.id.strategy.KafkaMetaDataStrategy";
  EXPECT_THAT(mongo_sink({{"document.id.strategy", strategy}}).warnings, warns);
  EXPECT_THAT(mongo_sink().warnings, testing::Not(warns));
}

TEST(MongoSinkClass, RefusesWhatWouldChangeTheDocuments) {
  const Properties unsupported{{"change.data.capture.handler", "x.Handler"},
                               {"collection", "a{key}"},
                               {"csfle.enabled", "true"},
                               {"delete.on.null.values", "true"},
                               {"document.id.strategy", "x.Strategy"},
                               {"field.renamer.mapping", "[{}]"},
                               {"mongo.errors.tolerance", "all"},
                               {"post.processor.chain", "x.Processor"},
                               {"timeseries.timefield", "at"},
                               {"value.projection.type", "BlockList"}};
  for (const auto& [key, value] : unsupported) EXPECT_EQ(mongo_sink({{key, value}}).use(key), "refused") << key;
}

Translated mongo_source(Properties changes) {
  return Translated({{"connector.class", "MongoSourceConnector"}, {"database", "shop"}}, std::move(changes));
}

TEST(MongoSourceClass, RewritesShellSyntaxInAPipeline) {
  EXPECT_EQ(mongodb_pipeline_json(R"([{$match : {'a"\'': /^\/"/i, "b/'": [-1.5e3, true]}}])"),
            R"([{"$match" : {"a\"'": {"$regularExpression":{"pattern":"^\\/\"","options":"i"}}, "b/'": [-1.5e3, true]}}])");
  for (const char* text : {"{}", "[1]", "[{a: ISODate('2020')}]", "[{a: /b}]", "[{a: /b/g}]", "[{a: 'b\\", "[] []"})
    EXPECT_EQ(mongo_source({{"pipeline", text}}).use("pipeline"), "refused") << text;
}

TEST(MongoSourceClass, AnotherPartitionNameStartsOverAndAnotherPrefixDoesNot) {
  const Translated job = mongo_source({{"topic.prefix", "a"}});
  EXPECT_NE(job.at("/plugin_config"), mongo_source({{"offset.partition.name", "2"}}).at("/plugin_config"));
  for (const char* part : {"/plugin_config", "/streams"}) EXPECT_EQ(job.at(part), mongo_source({{"topic.prefix", "b"}}).at(part));
}

TEST(MongoSourceClass, RefusesWhatWouldChangeTheRecords) {
  const Properties unsupported{{"output.format.value", "schema"},
                               {"startup.mode", "timestamp"},
                               {"topic.prefix", "$1"},
                               {"topic.namespace.map", R"({"*": "a"})"},
                               {"value.converter", "ByteArrayConverter"}};
  for (const auto& [key, value] : unsupported) EXPECT_EQ(mongo_source({{key, value}}).use(key), "refused") << key;
}

TEST(DebeziumMongoClass, RefusesWhatWouldChangeTheRecords) {
  const Properties base{{"connector.class", "MongoDbConnector"}, {"topic.prefix", "a"}, {"mongodb.connection.string", "mongodb://a"}};
  const Properties unsupported{{"field.exclude.list", "a.b.c"}, {"field.renames", "a.b.c:d"},
                               {"skipped.operations", "d"},     {"snapshot.mode", "always"},
                               {"capture.start.op.time", "1"},  {"snapshot.collection.filter.overrides", "a.b"}};
  for (const auto& [key, value] : unsupported) EXPECT_EQ(Translated(base, {{key, value}}).use(key), "refused") << key;
}

TEST(DebeziumMongoClass, TurnsHostsIntoAUrl) {
  const auto job = [](const std::string& hosts, const char* discovers = "true") {
    return Translated({{"connector.class", "MongoDbConnector"},
                       {"mongodb.name", "a"},
                       {"mongodb.hosts", hosts},
                       {"mongodb.members.auto.discover", discovers}});
  };
  EXPECT_EQ(job("s1=rs0/a:1, [::1]:2").at("/plugin_config/url"), "mongodb://a:1,[::1]:2/?directConnection=false&replicaSet=rs0");
  EXPECT_EQ(job("rs0/a", "false").at("/plugin_config/url"), "mongodb://a/?directConnection=true");
  for (const char* hosts : {"", "rs0/a;rs1/b", "user:secret@a", "a/?tls=false"})
    EXPECT_EQ(job(hosts).use("mongodb.hosts"), "refused") << hosts;
}

}  // namespace
}  // namespace sluice::connect
