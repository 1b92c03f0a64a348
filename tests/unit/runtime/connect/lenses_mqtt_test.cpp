// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "tests/unit/runtime/connect/translated.hpp"

namespace sluice::connect {
namespace {

constexpr const char* kLensesJson = " WITHCONVERTER=`io.lenses.streamreactor.connect.converters.source.JsonSimpleConverter`";

Translated lenses_source(const std::string& clauses, Properties changes = {}) {
  return Translated({{"connector.class", "io.lenses.streamreactor.connect.mqtt.source.MqttSourceConnector"},
                     {"connect.mqtt.hosts", "tcp://127.0.0.1:1883"},
                     {"connect.mqtt.kcql", "insert into plant.readings SELECT * FROM `plant/+`" + clauses}},
                    std::move(changes));
}

TEST(LensesMqtt, AStatementGivesTheTopicsAndFormats) {
  const Translated json = lenses_source(std::string(kLensesJson) + ";");
  EXPECT_EQ(json.at("/plugin_config/topics"), R"(["plant/+"])");
  EXPECT_EQ(json.at("/streams/0/topic"), "readings");
  EXPECT_EQ(json.at("/input_format"), "JsonSimpleConverter");
  EXPECT_EQ(json.at("/input_key_format/schema.name"), "io.lenses.streamreactor.common.converters.MsgKey");
  EXPECT_EQ(json.at("/failure/record"), "dead_letter");
  EXPECT_EQ(lenses_source(kLensesJson, {{"connect.mqtt.converter.throw.on.error", "true"}}).at("/failure/record"), "stop");
  EXPECT_EQ(lenses_source("").at("/input_format/type"), "ByteArrayConverter");
}

TEST(LensesMqtt, OtherStatementsAreRefusedByName) {
  const auto refusals = [](const char* kcql) { return lenses_source("", {{"connect.mqtt.kcql", kcql}}).refusals(); };
  EXPECT_TRUE(lenses_source(std::string(kLensesJson) + " WITHKEY(id)").refusals().contains("WITHKEY"));
  EXPECT_TRUE(lenses_source(" WITHCONVERTER=`my.Converter`").refusals().contains("WITHCONVERTER must be"));
  EXPECT_TRUE(lenses_source("; INSERT INTO b SELECT * FROM b").refusals().contains("one statement"));
  EXPECT_TRUE(refusals("INSERT INTO a SELECT id FROM b").contains("list of fields"));
  EXPECT_TRUE(refusals("INSERT INTO `$` SELECT * FROM b").contains("`$`"));
}

TEST(LensesMqtt, APasswordInTheUrlIsRefusedAndNotShown) {
  const Translated result = lenses_source("", {{"connect.mqtt.hosts", "tcp://me:hunter2@127.0.0.1"}});
  EXPECT_EQ(result.use("connect.mqtt.hosts"), "refused");
  EXPECT_FALSE(result.refusals().contains("hunter2"));
}

}  // namespace
}  // namespace sluice::connect
