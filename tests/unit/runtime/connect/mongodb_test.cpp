// SPDX-License-Identifier: Apache-2.0
// tests/servers/connect/mongodb_test.py compares the documents with the original connector's.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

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
                               {"value.projection.list", "password"}};
  for (const auto& [key, value] : unsupported) EXPECT_EQ(mongo_sink({{key, value}}).use(key), "refused") << key;
}

}  // namespace
}  // namespace sluice::connect
