// SPDX-License-Identifier: Apache-2.0
// tests/servers/connect/elasticsearch_test.py runs the translations.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/runtime/connect/translated.hpp"

namespace sluice::connect {
namespace {

Translated search_sink(Properties changes) {
  return Translated({{"connector.class", "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector"},
                     {"topics", "a,b"},
                     {"connection.url", "one:9200, https://two:9200"},
                     {"key.converter", "org.apache.kafka.connect.storage.StringConverter"},
                     {"value.converter", "org.apache.kafka.connect.json.JsonConverter"}},
                    std::move(changes));
}

TEST(ConnectElasticsearch, FurtherUrlsAreForFailover) {
  EXPECT_EQ(search_sink({}).at("/plugin_config/url"), "http://one:9200");
  EXPECT_EQ(search_sink({}).at("/plugin_config/failover_urls"), R"(["https://two:9200"])");
}

TEST(ConnectElasticsearch, SslAppliesToAUrlWithoutAScheme) {
  EXPECT_EQ(search_sink({{"elastic.security.protocol", "SSL"}}).at("/plugin_config/url"), "https://one:9200");
}

TEST(ConnectElasticsearch, AnEqualDecimalFormatIsStillConverted) {
  EXPECT_EQ(search_sink({{"value.converter.decimal.format", "NUMERIC"}}).at("/output_format/decimal.format"), "NUMERIC");
}

TEST(ConnectElasticsearch, IdsFromOffsetsAreWarnedOf) {
  const auto warns = testing::Contains(testing::HasSubstr("offsets start again"));
  EXPECT_THAT(search_sink({{"key.ignore", "true"}}).warnings, warns);
  EXPECT_THAT(search_sink({{"key.ignore", "true"}, {"connector.class", "OpensearchSinkConnector"}}).warnings, warns);
  EXPECT_THAT(search_sink({}).warnings, testing::Not(warns));
}

TEST(ConnectElasticsearch, AListOfAllTopicsIgnoresKeys) {
  EXPECT_EQ(search_sink({{"topic.key.ignore", "b,a"}}).at("/plugin_config/default_id"), "kafka");
}

TEST(ConnectElasticsearch, WhatWouldChangeTheDocumentsIsRefused) {
  for (const auto& [key, value] : Properties{{"topic.key.ignore", "a"},
                                             {"topic.schema.ignore", "a"},
                                             {"compact.map.entries", "false"},
                                             {"write.method", "index"},
                                             {"data.stream.type", "logs"},
                                             {"external.version.header", "v"},
                                             {"kerberos.user.principal", "p"},
                                             {"connection.url", "http://user:secret@one"}})
    EXPECT_EQ(search_sink({{key, value}}).use(key), "refused") << key;
  EXPECT_EQ(search_sink({{"elastic.security.protocol", "SSL"}, {"elastic.https.ssl.truststore.location", "/trust.jks"}})
                .use("elastic.https.ssl.truststore.type"),
            "refused");
}

}  // namespace
}  // namespace sluice::connect
