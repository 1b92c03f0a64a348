// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>

#include <sluice/testing/conformance.hpp>

#include "tests/servers/kafka/test_reader.hpp"

namespace sluice::kafka {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
constexpr int kRows = 14;

// The suite polls without waiting, but librdkafka fetches in the background. This adapter repeats a poll while rows remain.
class WaitingSource final : public Source {
 public:
  using Config = SourceSettings;
  static constexpr Descriptor kDescriptor = KafkaSource::kDescriptor;
  WaitingSource(const Config& settings, Context& context) : topic_(settings.topics.at(0)), context_(context), source_(settings, context) {}

  void open(std::optional<std::string_view> state) override {
    source_.open(state);
    Positions positions;
    if (state) positions.load(*state);
    acked_ = std::max<std::int64_t>(0, positions.at(topic_, 0).acked);
  }
  void poll(const PollRequest& request, SourceWriter& writer) override {
    eventually([&] {
      PollRequest waiting = request;
      waiting.wait_until_ns = context_.monotonic_ns() + 3'000'000;
      source_.poll(waiting, writer);
      polled_ = writer.handed_out();
      return polled_ > 0 || acked_ >= kRows;
    });
  }
  void on_result(std::uint64_t batch_id, BatchResult result) override {
    source_.on_result(batch_id, result);
    if (result == BatchResult::kAcked) acked_ += polled_;
  }

 private:
  std::string topic_;
  Context& context_;
  KafkaSource source_;
  std::int64_t acked_ = 0;
  std::int64_t polled_ = 0;
};

class Subject final : public WithStoppableBroker<testing::SourceSubjectOf<WaitingSource, testing::kNoFailures | testing::kNoUnreadable>> {
 public:
  Subject() { topic_.produce(numbered(0, kRows)); }
  [[nodiscard]] std::string config() const override { return reading(topic_.name()); }
  Values rows() override { return numbered(0, kRows); }

 private:
  TestTopic topic_;
};
SLUICE_SOURCE_CONFORMANCE(KafkaSourceConformance, Subject);

TEST(KafkaSource, SkipsAbortedTransactions) {
  const TestTopic topic;
  const auto producer = test_producer({{"transactional.id", topic.name()}});
  ASSERT_EQ(rd_kafka_init_transactions(producer.get(), kTestTimeoutMs), nullptr);
  for (const bool commit : {false, true}) {
    ASSERT_EQ(rd_kafka_begin_transaction(producer.get()), nullptr);
    topic.produce_with(producer.get(), {commit ? "committed" : "aborted"});
    ASSERT_EQ((commit ? rd_kafka_commit_transaction : rd_kafka_abort_transaction)(producer.get(), -1), nullptr);
  }
  EXPECT_EQ(Reader(reading(topic.name())).take(1), Values{"committed"});
}

TEST(KafkaSource, CheckpointsPastTransactionMarkersAfterEarlierRecords) {
  TestTopic topic;
  const auto producer = test_producer({{"transactional.id", topic.name()}});
  ASSERT_EQ(rd_kafka_init_transactions(producer.get(), kTestTimeoutMs), nullptr);
  ASSERT_EQ(rd_kafka_begin_transaction(producer.get()), nullptr);
  topic.produce_with(producer.get(), {"committed"});
  ASSERT_EQ(rd_kafka_commit_transaction(producer.get(), -1), nullptr);
  const std::string in_group = reading(topic.name(), R"(,"group_id":")" + topic.name() + '"');
  Reader first(in_group);
  ASSERT_TRUE(eventually([&] { return !first.source->poll({.max_records = 1, .wait = 20ms}).records.empty(); }));
  for (int i = 0; i < 5; ++i) EXPECT_FALSE(first.source->poll({.wait = 100ms}).state);
  ASSERT_FALSE(first.source->ack());
  ASSERT_TRUE(eventually([&] { return first.source->poll({.wait = 20ms}).result_requested; }));
  ASSERT_FALSE(first.source->nack());
  first.step();
  EXPECT_THAT(first.state.value_or(""), HasSubstr(R"({"0":2})"));
  ASSERT_FALSE(first.source->close());

  topic.delete_before(2);
  ASSERT_EQ(rd_kafka_begin_transaction(producer.get()), nullptr);
  topic.produce_with(producer.get(), {"open"});
  Reader restarted(reading(topic.name()), first.state);
  for (int i = 0; i < 5; ++i) EXPECT_FALSE(restarted.source->poll({.wait = 100ms}).state) << "passed an open transaction";
  ASSERT_EQ(rd_kafka_commit_transaction(producer.get(), -1), nullptr);
  EXPECT_EQ(restarted.take(1), Values{"open"});
  EXPECT_EQ(Reader(in_group).take(1), Values{"open"});
}

// Each fetch returns one record and fills the queue. A back-off of a second per fetch would exceed the deadline.
TEST(KafkaSource, FetchesAgainAsSoonAsAFullQueueDrains) {
  const TestTopic topic;
  const Values values = numbered(0, 150);
  topic.produce_with(test_producer({{"batch.num.messages", "1"}}).get(), values);
  Reader reader(reading(topic.name(), R"(,"properties":{"queued.min.messages":"1","max.partition.fetch.bytes":"100"})"));
  EXPECT_EQ(reader.take(values.size()), values);
}

// Opens with a lookup, and suspends the broker for the first 1.2 s of every attempt.
class SlowLookup final : public Source {
 public:
  using Config = SourceSettings;
  static constexpr Descriptor kDescriptor = KafkaSource::kDescriptor;
  SlowLookup(Config settings, Context& context) : settings_(std::move(settings)), context_(context) {}

  void open(std::optional<std::string_view> /*state*/) override {
    Client client(RD_KAFKA_PRODUCER, settings_, {}, context_, {});
    client.metadata(false);
    const pid_t broker = std::stoi(environment("SLUICE_TEST_KAFKA_PID"));
    client.request("fetch metadata", [&](int timeout_ms) {
      EXPECT_EQ(::kill(broker, SIGSTOP), 0);
      std::this_thread::sleep_for(200ms);  // the signal is asynchronous
      const std::jthread resume([broker] {
        std::this_thread::sleep_for(1200ms);
        ::kill(broker, SIGCONT);
      });
      const rd_kafka_metadata_t* metadata = nullptr;
      const rd_kafka_resp_err_t error = rd_kafka_metadata(client.get(), 1, nullptr, &metadata, timeout_ms);
      const Handle<const rd_kafka_metadata_t> owned(metadata);
      return error;
    });
  }
  void poll(const PollRequest& /*request*/, SourceWriter& /*writer*/) override {}
  void on_result(std::uint64_t /*batch_id*/, BatchResult /*result*/) override {}

 private:
  Config settings_;
  Context& context_;
};

TEST(KafkaClient, WaitsLongerForASlowBroker) {
  testing::SourceOf<SlowLookup> source;
  EXPECT_EQ(source->open(reading("any", R"(,"timeout":"30s")")).value_or(Outcome{}).text, "");
}

TEST(KafkaSource, LatestAppliesOnlyToTheFirstRun) {
  const TestTopic topic;
  topic.produce({"old"});
  const std::string config = reading(topic.name(), R"(,"start_from":"latest")");
  Reader first(config);
  first.step();
  topic.produce({"new"});
  EXPECT_EQ(Reader(config, first.state).take(1), Values{"new"});
}

TEST(KafkaSource, FindsNewTopicsAndPartitions) {
  const std::string prefix = TestTopic::unique_name();
  TestTopic(1, {}, "not-" + prefix + "1").produce({"unwanted"});
  Reader reader(broker_config(R"("refresh_interval":"200ms","route_by_topic":true,"topic_pattern":")" + prefix + R"(\\d+")"));
  EXPECT_EQ(reader.source.host().conditions().size(), 1U);
  TestTopic topic(1, {}, prefix + "1");
  topic.produce({"first"});
  ASSERT_EQ(reader.take(1), Values{"first"});
  EXPECT_TRUE(reader.source.host().conditions().empty());
  topic.grow_to(2);
  topic.produce({"second"}, 1);
  ASSERT_EQ(reader.take(1), Values{"second"});
  EXPECT_EQ(reader.last.records[0].topic, topic.name());
  EXPECT_EQ(reader.last.records[0].partition, 1);
}

TEST(KafkaSource, WaitsForAMissingTopic) {
  const std::string name = TestTopic::unique_name();
  Reader reader(reading(name, R"(,"refresh_interval":"200ms")"));
  EXPECT_EQ(reader.source.host().conditions().at(0).subject, name);
  TestTopic(1, {}, name).produce({"first"});
  EXPECT_EQ(reader.take(1), Values{"first"});
}

TEST(KafkaSource, AGroupReadsAnAddedPartition) {
  TestTopic topic;
  topic.produce({"first"});
  Reader reader(reading(topic.name(), R"(,"refresh_interval":"200ms","group_id":")" + topic.name() + '"'));
  ASSERT_EQ(reader.take(1), Values{"first"});
  topic.grow_to(2);
  topic.produce({"second"}, 1);
  EXPECT_EQ(reader.take(1), Values{"second"});
}

TEST(KafkaSource, StartsAtATimeAndAtTheEndOfPartitionsWithOnlyOlderRecords) {
  const TestTopic topic(3);
  topic.produce_at("too early", 1'700'000'000'000);
  topic.produce_at("on time", 1'700'000'000'001);
  topic.produce_at("too early", 1'600'000'000'000, 1);
  const std::string config = reading(topic.name(), R"(,"start_time":"2023-11-14T23:13:20.0005+01:00")");
  Reader first(config);
  EXPECT_EQ(first.take(1), Values{"on time"});
  for (const int partition : {0, 1, 2}) topic.produce_at("late arrival", 1'500'000'000'000, partition);
  EXPECT_EQ(Reader(config, first.state).take(3), Values(3, "late arrival"));
}

TEST(KafkaSource, TheLagCountsUnreadRecordsAndIsZeroForIdlePartitions) {
  TestTopic topic(2);
  topic.produce(numbered(0, 1000));
  topic.delete_before(100);
  Reader reader(reading(topic.name(), R"(,"refresh_interval":"100ms")"));
  const auto lag = [&] { return reader.source.host().metric("lag_records").value_or(-1); };
  reader.step(1);
  EXPECT_EQ(lag(), 900);
  reader.take(900);
  EXPECT_TRUE(reader.steps_until([&] { return lag() == 0; }));
}

TEST(KafkaSource, RejectsTheOffsetsOfAnotherCluster) {
  testing::SourceOf<KafkaSource> source;
  EXPECT_THAT(source->open(reading("any"), R"({"cluster_id":"other","offsets":{}})").value_or(Outcome{}).text, HasSubstr("cluster other"));
}

TEST(KafkaSource, CommitsOnlyAcknowledgedRecordsAndRepeatsNackedOnes) {
  const TestTopic topic;
  const std::string config = reading(topic.name(), R"(,"group_id":")" + topic.name() + '"');
  topic.produce({"acked"});
  Reader first(config);
  first.take(1);
  topic.produce(numbered(0, 2));
  ASSERT_TRUE(eventually([&] {
    first.source->poll({.max_records = 1, .wait = 20ms});
    return first.source->batches_in_flight() == 2;
  }));
  ASSERT_FALSE(first.source->nack());
  ASSERT_FALSE(first.source->pause());
  EXPECT_EQ(Reader(config).take(2), numbered(0, 2));
  ASSERT_FALSE(first.source->resume());
  EXPECT_EQ(first.take(2), numbered(0, 2));
}

// Whether the group named after the topic has committed `offset` in both partitions.
bool group_is_at(const std::string& topic, std::int64_t offset) {
  rd_kafka_conf_t* conf = rd_kafka_conf_new();
  rd_kafka_conf_set(conf, "bootstrap.servers", std::getenv("SLUICE_TEST_KAFKA"), nullptr, 0);
  rd_kafka_conf_set(conf, "group.id", topic.c_str(), nullptr, 0);
  const std::unique_ptr<rd_kafka_t, void (*)(rd_kafka_t*)> observer(rd_kafka_new(RD_KAFKA_CONSUMER, conf, nullptr, 0), rd_kafka_destroy);
  const Handle<rd_kafka_topic_partition_list_t> offsets(rd_kafka_topic_partition_list_new(2));
  rd_kafka_topic_partition_list_add_range(offsets.get(), topic.c_str(), 0, 1);
  return rd_kafka_committed(observer.get(), offsets.get(), kTestTimeoutMs) == RD_KAFKA_RESP_ERR_NO_ERROR &&
         offsets->elems[0].offset == offset && offsets->elems[1].offset == offset;
}

// A commit during a rebalance can be rejected, which repeats records. The test therefore waits for the periodic commit.
TEST(KafkaSource, HandsPartitionsOverInARebalance) {
  for (const char* strategy : {"range", "cooperative-sticky"}) {
    SCOPED_TRACE(strategy);
    const TestTopic topic(2);
    const std::string config = reading(
        topic.name(), R"(,"group_id":")" + topic.name() +
                          R"(","properties":{"heartbeat.interval.ms":"100","partition.assignment.strategy":")" + strategy + R"("})");
    const auto produce_to_both = [&](const std::string& value) {
      for (const int partition : {0, 1}) topic.produce({value}, partition);
    };
    produce_to_both("alone");
    Reader first(config);
    EXPECT_EQ(first.take(2), Values(2, "alone"));
    ASSERT_TRUE(eventually([&] {
      first.step();
      return group_is_at(topic.name(), 1);
    }));
    Reader second(config);
    ASSERT_TRUE(eventually([&] {
      first.step();
      second.step();
      return second.logged(": 1 partitions assigned");
    }));
    produce_to_both("shared");
    EXPECT_EQ(first.take(1), Values{"shared"});
    EXPECT_EQ(second.take(1), Values{"shared"});
    ASSERT_TRUE(eventually([&] {
      first.step();
      second.step();
      return group_is_at(topic.name(), 2);
    }));
    ASSERT_FALSE(second.source->close());
    produce_to_both("alone again");
    EXPECT_EQ(first.take(2), Values(2, "alone again"));
  }
}

TEST(Settings, NameTheMistake) {
  const Properties cases = {
      {R"("topics":[])", "exactly one"},
      {R"("topics":["a"],"topic_pattern":"b")", "exactly one"},
      {R"("topics":["a,b"])", "not a valid Kafka topic name"},
      {R"("topics":["a"],"start_time":"2026-03-01")", "not an RFC 3339 time"},
      {R"("topics":["a"],"acknowledge_gaps_before":"now")", "not an RFC 3339 time"},
      {R"("topics":["a"],"start_time":"2026-03-01T00:00:00Z","start_from":"latest")", "either"},
      {R"("topic_pattern":"*")", "not a valid regular expression"},
      {R"("topics":["a"],"properties":{"enable.auto.commit":"true"})", "cannot be set"},
      {R"("topics":["a"],"properties":{"enable.partition.eof":"false"})", "cannot be set"},
  };
  for (const auto& mistake : cases) {
    EXPECT_THAT([&] { (void)parse_config<SourceSettings>(R"({"brokers":["127.0.0.1:1"],)" + mistake.first + "}"); },
                ::testing::ThrowsMessage<ConfigError>(HasSubstr(mistake.second)));
  }
}

}  // namespace
}  // namespace sluice::kafka
