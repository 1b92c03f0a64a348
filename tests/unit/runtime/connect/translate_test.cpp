// SPDX-License-Identifier: Apache-2.0
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "translated.hpp"

namespace sluice::connect {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::MatchesRegex;

Properties plain_file_sink() {
  return {{"connector.class", "FileStreamSink"},
          {"topics", "shop.orders"},
          {"file", "/out"},
          {"key.converter", "StringConverter"},
          {"value.converter", "StringConverter"}};
}

Properties plain_mqtt_source() {
  return {{"connector.class", "io.confluent.connect.mqtt.MqttSourceConnector"},
          {"mqtt.server.uri", "tcp://broker:1883"},
          {"mqtt.topics", "a/#, b"},
          {"key.converter", "StringConverter"},
          {"value.converter", "org.apache.kafka.connect.converters.ByteArrayConverter"}};
}

TEST(ConnectName, GivesAValidKeyThatNoOtherNameHas) {
  EXPECT_EQ(connector_key("orders_2"), "orders_2");
  const std::string tail(70, 'a');
  const std::vector<std::string> names{"a_b", "a-b", "a.b", "A_b", "a__b", "a_b_", "1", "_", "é", "", tail + "1", tail + "2"};
  std::set<std::string> distinct;
  for (const std::string& name : names) {
    EXPECT_THAT(connector_key(name), MatchesRegex("[a-z][a-z0-9]*(_[a-z0-9]+)*")) << name;
    EXPECT_LE(connector_key(name).size(), 64U);
    distinct.insert(connector_key(name));
  }
  EXPECT_EQ(distinct.size(), names.size());
  // Offsets are stored under the key, so it must never change.
  EXPECT_EQ(connector_key("inventory-connector"), "inventory_connector_e44a6d39");
}

TEST(ConnectConverters, TakeTheirOptionsFromThePlaceThatNamesTheClass) {
  Properties config = plain_file_sink();
  config.erase("value.converter");
  const Properties worker{{"value.converter", "JsonConverter"}, {"value.converter.schemas.enable", "false"}};
  const Translated inherited(config, {{"value.converter.schemas.enable", "true"}}, worker);
  EXPECT_EQ(inherited.at("/input_format"), R"({"type":"JsonConverter","schemas.enable":false})");
  EXPECT_THAT(inherited.warnings, Contains(HasSubstr("value.converter.schemas.enable has no effect")));
  EXPECT_EQ(Translated(config, {{"value.converter", "JsonConverter"}}, worker).at("/input_format"), "JsonConverter");
  EXPECT_THAT(Translated(config).warnings, Contains(HasSubstr("neither the connector nor the worker sets value.converter")));
  EXPECT_THAT(Translated(config, {}, {{"value.converter", "ProtobufConverter"}}).refusals(), HasSubstr("value.converter: in the worker's"));
}

TEST(ConnectConverters, AreSkippedWhereThePluginAlreadyHasTheEncoding) {
  const Translated same(plain_mqtt_source());
  EXPECT_EQ(same.at("/input_format"), "absent");
  EXPECT_THAT(same.warnings, IsEmpty());
  const Translated key_only(plain_mqtt_source(), {{"key.converter", "JsonConverter"}});
  EXPECT_EQ(key_only.at("/input_format"), "ByteArrayConverter");
  EXPECT_EQ(key_only.at("/output_format"), "absent");
  EXPECT_EQ(key_only.at("/output_key_format"), "JsonConverter");
}

TEST(ConnectConverters, ReadAvroWithItsLogin) {
  Properties avro{{"value.converter", "io.confluent.connect.avro.AvroConverter"},
                  {"value.converter.schema.registry.url", "http://registry:8081"},
                  {"value.converter.basic.auth.credentials.source", "USER_INFO"},
                  {"value.converter.basic.auth.user.info", "ann:${env:SECRET}"}};
  EXPECT_EQ(Translated(plain_file_sink(), avro).at("/input_format"),
            R"({"type":"AvroConverter","registry":"http://registry:8081","username":"ann","password":"${env:SECRET}"})");
  avro["value.converter.use.schema.id"] = "7";
  EXPECT_EQ(Translated(plain_file_sink(), avro).use("value.converter.use.schema.id"), "refused");
}

TEST(ConnectConverters, MayHaveAReferenceThatTheConnectorDoesNotNeed) {
  const Translated job(plain_file_sink(), {{"key.converter", "AvroConverter"}, {"key.converter.schema.registry.url", "${env:URL}"}});
  EXPECT_EQ(job.at("/input_key_format"), "absent");
}

TEST(ConnectTransforms, KeepTheirOrderAndPredicates) {
  const Translated job(plain_file_sink(), {{"transforms", "z, a"},
                                           {"transforms.z.type", "org.apache.kafka.connect.transforms.Filter"},
                                           {"transforms.z.predicate", "empty"},
                                           {"transforms.a.type", "HoistField$Value"},
                                           {"transforms.a.field", "line"},
                                           {"transforms.off.type", "com.example.Unlisted"},
                                           {"predicates", "empty"},
                                           {"predicates.empty.type", "RecordIsTombstone"}});
  EXPECT_EQ(job.at("/transforms"),
            R"([{"type":"org.apache.kafka.connect.transforms.Filter","name":"z","predicate":{"type":"RecordIsTombstone"}},)"
            R"({"type":"HoistField$Value","field":"line","name":"a"}])");
  EXPECT_EQ(job.use("transforms.off.type"), "harmless");
  EXPECT_THAT(job.warnings, Contains(HasSubstr("transforms.off.type has no effect")));
}

TEST(ConnectTransforms, AreRefusedByTheKeyThatIsWrong) {
  const Translated job(plain_file_sink(), {{"transforms", "own,mask,drop,lost"},
                                           {"transforms.own.type", "com.example.Own"},
                                           {"transforms.mask.type", "MaskField$Value"},
                                           {"transforms.mask.fields", "email"},
                                           {"transforms.mask.replace.null.with.default", "hunter2"},
                                           {"transforms.drop.type", "Filter"},
                                           {"transforms.drop.predicate", "p"},
                                           {"predicates", "p"},
                                           {"predicates.p.type", "TopicNameMatches"},
                                           {"predicates.p.pattern", "(?!a).*"}});
  for (const char* key :
       {"transforms.own.type", "transforms.mask.replace.null.with.default", "predicates.p.pattern", "transforms.lost.type"})
    EXPECT_EQ(job.use(key), "refused") << key;
  EXPECT_EQ(job.use("transforms.mask.fields"), "mapped");
  EXPECT_THAT(job.refusals(), testing::AllOf(HasSubstr("com.example.Own"), testing::Not(HasSubstr("hunter2"))));
}

TEST(ConnectFramework, StopsAtAnErrorUnlessItIsTolerated) {
  EXPECT_EQ(Translated(plain_file_sink()).at("/failure/record"), "stop");
  EXPECT_EQ(Translated(plain_file_sink(), {{"errors.tolerance", "ALL"}}).at("/failure/record"), "dead_letter");
  EXPECT_THAT(Translated(plain_file_sink(), {{"errors.deadletterqueue.topic.name", "dlq.secrets.a"}}).refusals(),
              HasSubstr("another name"));
  EXPECT_EQ(Translated(plain_file_sink(), {{"errors.deadletterqueue.topic.name", "failed"}}).at("/failure/dead_letter/kafka_topic"),
            "failed");
  EXPECT_THAT(Translated(plain_file_sink(), {{"topics", "a"}, {"errors.deadletterqueue.topic.name", "a"}}).refusals(),
              HasSubstr("its own"));
}

TEST(ConnectFramework, MapsTopicsAndOverrides) {
  EXPECT_EQ(Translated(plain_file_sink(), {{"topics", "a.b, c,c"}}).at("/streams"), R"([{"kafka_topic":"a.b"},{"kafka_topic":"c"}])");
  EXPECT_EQ(Translated(plain_file_sink(), {{"topics", ""}, {"topics.regex", "a.*"}}).at("/streams/0/kafka_topic_regex"), "a.*");
  EXPECT_EQ(Translated(plain_file_sink(), {{"consumer.override.auto.offset.reset", "latest"}}).at("/start_from"), "latest");
  EXPECT_EQ(Translated(plain_file_sink(), {}, {{"consumer.auto.offset.reset", "latest"}}).at("/start_from"), "latest");
  EXPECT_EQ(Translated(plain_file_sink(), {{"consumer.override.ssl.key.password", "x"}}).use("consumer.override.ssl.key.password"),
            "harmless");
  const Properties wrong{{"topics", "a b"},
                         {"topics.regex", "a.*"},
                         {"tasks.max", "0"},
                         {"header.converter", "JsonConverter"},
                         {"consumer.override.bootstrap.servers", "other:9092"},
                         {"consumer.override.interceptor.classes", "com.example.Decrypt"}};
  for (const auto& [key, value] : wrong) EXPECT_EQ(Translated(plain_file_sink(), {{key, value}}).use(key), "refused") << key;
}

TEST(ConnectFramework, CreatesASourcesTopicAsKafkaWould) {
  const Translated job(plain_mqtt_source(), {{"topic.creation.default.partitions", "3"},
                                             {"topic.creation.default.replication.factor", "-1"},
                                             {"topic.creation.default.retention.ms", "60000"}});
  EXPECT_EQ(job.at("/streams/0"),
            R"({"stream":"kafka","topic":"mqtt","partitions":3,"retention":{"age":"60000ms"},"partitioner":"murmur2"})");
  EXPECT_EQ(Translated(plain_mqtt_source(), {{"topic.creation.groups", "big"}}).use("topic.creation.groups"), "refused");
}

TEST(ConnectProviders, BecomeReferencesAndOtherTextStaysText) {
  const Properties worker{{"config.providers.vars.class", "org.apache.kafka.common.config.provider.EnvVarConfigProvider"}};
  const Properties expected{{"${env:A}", "${env:A}"},
                            {"x${vars:A}y", "x${env:A}y"},
                            {"${file:/etc/db.properties:password}", "${properties:/etc/db.properties:password}"},
                            {"${dir:/run/secrets:password}", "${file:/run/secrets/password}"},
                            {"a$${b", "a$$${b"},
                            {"${env:A", "$${env:A"},
                            {"${DB_PASSWORD}", "${DB_PASSWORD}"}};
  for (const auto& [given, written] : expected)
    EXPECT_EQ(Translated(plain_mqtt_source(), {{"mqtt.password", given}}, worker).at("/plugin_config/password"), written);
  EXPECT_THAT(Translated(plain_mqtt_source(), {{"mqtt.password", "${DB_PASSWORD}"}}).warnings, Contains(HasSubstr("shell variable")));
  for (const char* value : {"${vault:db:password}", "${file:relative:key}", "$${env:A}", "\xEF\xB7\x90"})
    EXPECT_EQ(Translated(plain_mqtt_source(), {{"mqtt.password", value}}).use("mqtt.password"), "refused") << value;
  EXPECT_EQ(Translated(plain_mqtt_source(), {{"mqtt.topics", "${env:A}"}}).use("mqtt.topics"), "refused");
}

TEST(ConnectProviders, HaveAnyNameThatTheWorkerDeclares) {
  for (const std::string name : {"Secrets", "SECRETS", "1pw"}) {
    const Properties worker{{"config.providers." + name + ".class", "org.apache.kafka.common.config.provider.FileConfigProvider"}};
    const Translated job(plain_mqtt_source(), {{"mqtt.password", "${" + name + ":/p:k}"}}, worker);
    EXPECT_EQ(job.at("/plugin_config/password"), "${properties:/p:k}") << name;
  }
  EXPECT_EQ(Translated(plain_mqtt_source(), {{"mqtt.password", "${Secrets:/p:k}"}}).use("mqtt.password"), "refused");
  EXPECT_EQ(Translated(plain_mqtt_source(), {{"mqtt.password", "${A:-b}${env:C}"}}).at("/plugin_config/password"), "${A:-b}${env:C}");
}

TEST(ConnectFiles, KeepTheSpellingOfNumbers) {
  const Properties expected{{"a", "1.0"}, {"b", "-1.50E+3"}, {"c", "123456789012345678901"}, {"d", "\"2"}, {"e", "true"}};
  const char* text = R"({"a":1.0, /* " */ "b":-1.50E+3, // "
                         "c":123456789012345678901, "d":"\"2", "e":true})";
  EXPECT_EQ(read_config(text).value_or(ConfigFile()).config, expected);
}

TEST(ConnectTransforms, ApplyDropDeletesOnlyInTheClassThatHasIt) {
  const auto unwrap = [](const std::string& type) {
    return Translated(
        plain_file_sink(),
        {{"transforms", "u"}, {"transforms.u.type", "io.debezium.transforms." + type}, {"transforms.u.drop.deletes", "false"}});
  };
  EXPECT_EQ(unwrap("ExtractNewRecordState").use("transforms.u.drop.deletes"), "unknown");
  EXPECT_EQ(unwrap("UnwrapFromEnvelope").at("/transforms/0/delete.handling.mode"), "none");
}

TEST(ConnectClasses, KeepTheEventsOfAReleasedDebeziumSource) {
  const boost::json::object current = translate({{"name", "shop"},
                                                 {"connector.class", "PostgresConnector"},
                                                 {"database.hostname", "127.0.0.1"},
                                                 {"database.user", "app"},
                                                 {"database.dbname", "shop"},
                                                 {"plugin.name", "pgoutput"},
                                                 {"topic.prefix", "shop"}})
                                          .definition;
  const auto replacing = [&](const boost::json::value& stored) {
    boost::json::object definition = current;
    keep_released_events(stored, definition);
    return definition;
  };
  boost::json::object released = current;
  for (const char* key : {"drop_in", "replace_null_with_default"})
    ASSERT_EQ(released.at("plugin_config").at("debezium").as_object().erase(key), 1U);
  EXPECT_EQ(replacing(released), released);
  EXPECT_EQ(replacing(current), current);
  EXPECT_EQ(replacing(boost::json::object()), current);

  boost::json::object deferred{{"plugin", "postgres_cdc_source"}};
  keep_released_events(released, deferred);
  EXPECT_EQ(deferred.at("plugin_config").at("debezium").at("drop_in"), false);
  EXPECT_EQ(replacing(deferred), released);
}

TEST(ConnectClasses, AcceptLeftoverKeys) {
  EXPECT_EQ(Translated(plain_mqtt_source(), {{"mqtt.will.topic", "x"}}).use("mqtt.will.topic"), "unknown");
  EXPECT_EQ(Translated(plain_mqtt_source(), {{"comment", "x"}}).use("comment"), "unknown");
  EXPECT_THAT(Translated(plain_file_sink(), {{"connector.class", "io.debezium.connector.oracle.OracleConnector"}}).refusals(),
              testing::AllOf(HasSubstr("no Oracle connector"), HasSubstr("bootstrap.servers")));
  EXPECT_THAT(Translated(plain_file_sink(), {{"big", std::string(kConfigBytesMax, 'x')}}).refusals(), HasSubstr("larger than 256 KiB"));
}

TEST(ConnectFiles, HaveTheSameKeysInEveryForm) {
  const Properties expected{{"name", "é"}, {"connector.class", "C"}, {"tasks.max", "1"}, {"on", "true"}};
  for (const char* text : {R"({"name":"é","config":{"connector.class":"C","tasks.max":1,"on":true,"none":null}})",
                           "\xEF\xBB\xBF{\"name\":\"é\", // note\r\n\"connector.class\":\"C\",\"tasks.max\":\"1\",\"on\":\"true\",}",
                           "# note\r\nname=\xE9\r\nconnector.class : C\r\ntasks.max=\\\r\n 1\r\non true "})
    EXPECT_EQ(read_config(text).value_or(ConfigFile()).config, expected) << text;
  EXPECT_THAT(read_config("{\n\"a\": x}").error(), HasSubstr("line 2"));
  EXPECT_THAT(read_config(R"({"topics":["a"]})").error(), HasSubstr("\"topics\""));
  EXPECT_THAT(read_config(R"({"name":"a","config":{"name":"b"}})").error(), HasSubstr("differs"));
}

TEST(ConnectFiles, GiveAWorkersPropertiesFromItsVariables) {
  const Properties expected{{"key.converter", "K"}, {"value.converter.schemas.enable", "false"}};
  for (const char* text : {"key.converter=K\nvalue.converter.schemas.enable=false",
                           "PATH=/bin\nexport CONNECT_KEY_CONVERTER='K'\nCONNECT_VALUE_CONVERTER_SCHEMAS_ENABLE=false # note",
                           "environment:\n  KEY_CONVERTER: K\n  CONNECT_VALUE_CONVERTER_SCHEMAS_ENABLE: \"false\"",
                           "environment:\n  - \"CONNECT_KEY_CONVERTER=K\"\n  - CONNECT_VALUE_CONVERTER_SCHEMAS_ENABLE=false"})
    EXPECT_EQ(read_worker(text).value_or(Properties()), expected) << text;
  EXPECT_THAT(read_worker("CONNECT_KEY_CONVERTER=A\nCONNECT_KEY_CONVERTER=B").error(), HasSubstr("two values"));
}

}  // namespace
}  // namespace sluice::connect
