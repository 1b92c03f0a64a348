// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>

#include <sluice/testing/conformance.hpp>

#include "kafka_sink.hpp"
#include "tests/servers/kafka/test_topic.hpp"

namespace sluice::kafka {
namespace {

using ::testing::HasSubstr;

class Subject final : public WithStoppableBroker<testing::SinkSubjectOf<KafkaSink, testing::kNoFailures | testing::kNoRefusals>> {
 public:
  [[nodiscard]] std::string config() const override { return broker_config(R"("topic":")" + topic_.name() + '"'); }
  Values stored() override { return topic_.read(); }

 private:
  TestTopic topic_;
};
SLUICE_SINK_CONFORMANCE(KafkaSinkConformance, Subject);

testing::WriteReport write(const std::string& topic, const std::vector<testing::TestRecord>& records,
                           const std::string& options = R"("properties":{})") {
  testing::SinkOf<KafkaSink> sink;
  const testing::TestPartition part{.topic = topic};
  EXPECT_FALSE(sink->open(broker_config(options)));
  EXPECT_FALSE(sink->assign({part}).failure);
  return sink->write(part, records);
}

std::vector<testing::TestRecord> keyed(int count) {
  std::vector<testing::TestRecord> records;
  for (const std::string& value : numbered(0, count)) records.push_back({.key = value, .payload = value});
  return records;
}

TEST(KafkaSink, KeepsNullApartFromEmpty) {
  const TestTopic topic;
  write(topic.name(),
        {{.key = "", .origin_timestamp_us = 1'999}, {.payload = "", .headers = {{"h", ""}, {"h", "2"}}, .origin_timestamp_us = 2'000}});
  EXPECT_EQ(topic.read("%K %S %T %h"), (Values{"0 -1 1 ", "-1 0 2 h=,h=2"}));
}

TEST(KafkaSink, PartitionsLikeTheJavaClient) {
  const TestTopic topic(7);
  std::vector<testing::TestRecord> records;
  for (const char* key : {"", "a", "order-17", "Zürich", "customer/42"}) records.push_back({.key = key});
  write(topic.name(), records);
  // From BuiltInPartitioner.partitionForKey of kafka-clients 4.1.1.
  EXPECT_THAT(topic.read("%k=%p"), ::testing::UnorderedElementsAre("=2", "a=5", "order-17=6", "Zürich=2", "customer/42=5"));
}

TEST(KafkaSink, RoutesRedrivenDeadLettersByTheirOrigin) {
  const std::string name = TestTopic::unique_name();
  const TestTopic orders(3, {}, name + ".orders");
  const TestTopic users(3, {}, name + ".users");
  const auto from = [&](const std::string& topic, std::uint32_t partition, const std::string& value) {
    return testing::TestRecord{.payload = value, .origin = testing::TestPartition{.stream = name, .topic = topic, .partition = partition}};
  };
  const auto report = write("dead", {from("orders", 1, "a"), from("orders", 2, "b"), from("users", 2, "c"), from("orders", 0, "d")},
                            R"("topic":"{stream}.{topic}","partitioning":"preserve")");
  EXPECT_EQ(report.accepted_next, 4U);
  EXPECT_THAT(orders.read("%s=%p"), ::testing::UnorderedElementsAre("a=1", "b=2", "d=0"));
  EXPECT_EQ(users.read("%s=%p"), Values{"c=2"});
}

TEST(KafkaSink, DoesNotLingerAtTheEndOfABatch) {
  const TestTopic topic;
  const auto start = std::chrono::steady_clock::now();
  write(topic.name(), keyed(3), R"("properties":{"linger.ms":"25000"})");
  EXPECT_LT(std::chrono::steady_clock::now() - start, std::chrono::seconds(20));
  EXPECT_EQ(topic.read(), numbered(0, 3));
}

TEST(KafkaSink, FailsOnlyTheRecordThatTheBrokerRejects) {
  const TestTopic topic(1, {{"cleanup.policy", "compact"}});
  auto records = keyed(100);
  records.insert(records.begin() + 40, {.payload = "no key"});
  const auto report = write(topic.name(), records, R"("properties":{"linger.ms":"5000"})");
  ASSERT_FALSE(report.failure) << report.failure->text;
  ASSERT_EQ(report.failed.size(), 1U);
  EXPECT_EQ(report.failed[0].index, 40U);
  EXPECT_EQ(report.failed[0].outcome.code, "kafka.record_rejected");
  EXPECT_EQ(topic.read(), numbered(0, 100));
}

TEST(KafkaSink, SplitsARequestThatExceedsTheTopicsLimit) {
  const TestTopic topic(1, {{"max.message.bytes", "1500"}});
  // The first request is too large. The second fits, and may overtake it.
  const auto report = write(topic.name(), keyed(100), R"("properties":{"linger.ms":"5000","batch.num.messages":"90"})");
  EXPECT_TRUE(report.failed.empty());
  const Values stored = topic.read();
  ASSERT_GE(stored.size(), 100U);
  EXPECT_EQ(Values(stored.end() - 100, stored.end()), numbered(0, 100));
}

TEST(KafkaSink, WritesALargeRecordIfTheTopicAllowsIt) {
  const TestTopic topic(1, {{"max.message.bytes", "4000000"}});
  write(topic.name(), {{.payload = std::string(3'000'000, 'x')}});
  EXPECT_EQ(topic.read("%S"), Values{"3000000"});
}

TEST(KafkaSink, WaitsWhenTheProducerQueueIsFull) {
  const TestTopic topic;
  write(topic.name(), keyed(20), R"("properties":{"queue.buffering.max.messages":"3"})");
  EXPECT_EQ(topic.read(), numbered(0, 20));
}

TEST(KafkaSink, AMissingTopicMovesNoOffset) {
  const auto report =
      write("missing", keyed(3), R"("properties":{"allow.auto.create.topics":"false","topic.metadata.propagation.max.ms":"0"})");
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->code, "kafka.topic_missing");
  EXPECT_EQ(report.accepted_next, 0U);
  EXPECT_TRUE(report.failed.empty());
}

TEST(Settings, NameTheMistake) {
  const Properties cases = {
      {R"("topic":"{table}")", "not a valid Kafka topic name"},
      {R"("properties":{"acks":"0"})", "cannot be set"},
      {R"("secret_properties":{"topic.acks":"0"})", "cannot be set"},
      {R"("properties":{"lingr.ms":"1"})", "lingr.ms"},
      {R"("tls":{"key_file":"key.pem"})", "set together"},
      {R"("sasl":{"mechanism":"PLAIN"})", "needs a username"},
      {R"("sasl":{"username":"u"})", "need the mechanism"},
      {R"("properties":{"enable.idempotence":"false"})", "cannot be set"},
  };
  for (const auto& mistake : cases) {
    EXPECT_THAT([&] { (void)parse_config<SinkSettings>(R"({"brokers":["127.0.0.1:1"],)" + mistake.first + "}"); },
                ::testing::ThrowsMessage<ConfigError>(HasSubstr(mistake.second)));
  }
}

TEST(Settings, TheTopicTakesOnlyStreamAndTopic) {
  for (const std::string topic : {"{key}", "{partition}", "{date}", "{field.a}", "{{topic}}", "{topic", "topic}"}) {
    EXPECT_THROW((void)parse_config<SinkSettings>(R"({"brokers":["127.0.0.1:1"],"topic":")" + topic + "\"}"), ConfigError) << topic;
  }
}

TEST(Settings, AreInTheReadme) {
  EXPECT_TRUE(readme().contains(config_table<SinkSettings>())) << config_table<SinkSettings>();
}

}  // namespace
}  // namespace sluice::kafka
