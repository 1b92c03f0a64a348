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
  const auto report =
      write("any", keyed(100), R"("properties":{"linger.ms":"5000","batch.num.messages":"90"},"topic":")" + topic.name() + '"');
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

constexpr const char* kNoAutoCreation = R"("properties":{"allow.auto.create.topics":"false","topic.metadata.propagation.max.ms":"0"})";

TEST(KafkaSink, AMissingFixedTopicMovesNoOffsetAndBlamesNoRecord) {
  const auto report = write("any", keyed(3), std::string(R"("topic":"missing",)") + kNoAutoCreation);
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->code, "kafka.topic_missing");
  EXPECT_EQ(report.accepted_next, 0U);
  EXPECT_TRUE(report.failed.empty());
}

TEST(KafkaSink, TakesTheTopicFromTheRecordAndFailsOnlyBadNames) {
  const std::string name = TestTopic::unique_name();
  const TestTopic web(1, {}, name + "web");
  const TestTopic api(1, {}, name + "api");
  std::vector<testing::TestRecord> records;
  for (const std::string& app :
       Values{"a/b", web.name(), api.name(), "__consumer_offsets", web.name(), "", std::string(250, 'x'), api.name()})
    records.push_back({.key = std::to_string(records.size()), .payload = R"({"log":{"app":")" + app + R"("}})"});
  records.push_back({.payload = "not JSON"});
  const auto report = write("any", records, R"("topic":"{field.log.app}","compression":"zstd")");
  std::vector<std::uint32_t> failed;
  for (const auto& failure : report.failed) {
    failed.push_back(failure.index);
    EXPECT_EQ(failure.outcome.outcome_class, OutcomeClass::kPermanent);
  }
  EXPECT_THAT(failed, ::testing::ElementsAre(0, 3, 5, 6, 8));
  EXPECT_EQ(report.durable_next, records.size());
  EXPECT_EQ(web.read("%k"), (Values{"1", "4"}));
  EXPECT_EQ(api.read("%k"), (Values{"2", "7"}));
}

TEST(KafkaSink, AMissingTopicOfOneRecordIsRetriedWithoutRepeatingOthersUntilItExists) {
  const TestTopic topic;
  const std::string late = TestTopic::unique_name();
  testing::SinkOf<KafkaSink> sink;
  const testing::TestPartition part;
  ASSERT_FALSE(sink->open(broker_config(std::string(R"("topic":"{key}",)") + kNoAutoCreation)));
  ASSERT_FALSE(sink->assign({part}).failure);
  std::vector<testing::TestRecord> records{
      {.key = topic.name(), .payload = "0"}, {.key = late, .payload = "1"}, {.key = topic.name(), .payload = "2"}};
  for (const std::uint32_t index : {1U, 0U}) {
    const auto report = sink->write(part, records);
    ASSERT_FALSE(report.failure) << report.failure->text;
    ASSERT_EQ(report.failed.size(), 1U);
    EXPECT_EQ(report.failed[0].index, index);
    EXPECT_EQ(report.failed[0].outcome.outcome_class, OutcomeClass::kTransient);
    EXPECT_THAT(report.failed[0].outcome.text, HasSubstr(late));
    records.erase(records.begin(), records.begin() + index);
  }
  const TestTopic created(1, {}, late);
  EXPECT_TRUE(sink->write(part, records).failed.empty());
  EXPECT_EQ(topic.read(), (Values{"0", "2"}));
  EXPECT_EQ(created.read(), Values{"1"});
}

TEST(Settings, NameTheMistake) {
  const Properties cases = {
      {R"("topic":"{table}")", "unknown placeholder"},
      {R"("topic":"a/{key}")", "not a valid Kafka topic name"},
      {R"("token":"t","sasl":{"mechanism":"GSSAPI"})", "need the mechanism OAUTHBEARER"},
      {R"("oauth2":{"client_id":"c"})", "needs token_url"},
      {R"("sasl":{"extensions":{"a":"b"}})", "need `token` or `oauth2`"},
      {R"("sasl":{"mechanism":"AWS_MSK_IAM"})", "needs TLS"},
      {R"("aws":{"region":"eu-west-1"})", "needs the mechanism AWS_MSK_IAM"},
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

TEST(Settings, KeepTheOldSpellingOfTheLogin) {
  const auto settings = parse_config<SinkSettings>(R"({"brokers":["b:1"],"sasl":{"mechanism":"PLAIN","username":"u","password":"p"}})");
  EXPECT_EQ(settings.username, "u");
  EXPECT_EQ(settings.password.reveal(), "p");
}

TEST(Settings, FindTheRegionInTheNameOfAnMskBroker) {
  EXPECT_EQ(msk_region_of("b-1.demo.abc123.c2.kafka.eu-west-1.amazonaws.com:9098"), "eu-west-1");
  EXPECT_EQ(msk_region_of("boot-abc123.c1.kafka-serverless.us-east-2.amazonaws.com:9098"), "us-east-2");
  EXPECT_EQ(msk_region_of("b-1.demo.abc123.c2.kafka.cn-north-1.amazonaws.com.cn:9098"), "cn-north-1");
  for (const char* other : {"kafka.example.com:9098", "proxy.elb.eu-west-1.amazonaws.com:9098", "s3.amazonaws.com"})
    EXPECT_EQ(msk_region_of(other), "");
}

}  // namespace
}  // namespace sluice::kafka
