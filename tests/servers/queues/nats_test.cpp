// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <sluice/base64.hpp>

#include "connectors/sinks/nats_sink/src/nats_sink.hpp"
#include "connectors/sources/nats_source/src/nats_source.hpp"
#include "test_broker.hpp"

namespace sluice::nats {
namespace {

using namespace sluice::testing;

struct TestStream : TestBroker {
  explicit TestStream(std::string_view retention = "limits") {
    call("$JS.API.STREAM.CREATE." + name, fmt::format(R"({{"name":"{}","storage":"memory","retention":"{}"}})", name, retention));
  }
  [[nodiscard]] std::string sink_config() const { return config(fmt::format(R"("subject":"{}","key_header":"Key")", name)); }
  [[nodiscard]] std::string source_config() const {
    return config(fmt::format(R"("stream":"{}","ack_wait":"3s","key_header":"Key")", name));
  }
  JsonValue call(const std::string& subject, const std::string& body = "") {
    client.request(subject, body);
    return client.parse_json(client.receive().body);
  }
  void fill() {
    for (const std::string& row : test_rows()) call(name, row);
  }
  std::int64_t pending() { return call("$JS.API.CONSUMER.INFO." + name + ".sluice-test")["num_ack_pending"].as_int64().value(); }

  Client client{parse_config<SinkSettings>(sink_config()), context};
};

struct Reader : Suspendable<SourceSubjectOf<NatsSource, kNoFailures | kNoUnreadable>> {
  Reader() { stream.fill(); }
  std::string config() const override { return stream.source_config(); }
  std::vector<std::string> rows() override { return test_rows(); }
  // The source logs that it waits for redeliveries.
  void wait_for_rows() override {
    if (!host().logs().empty() && !std::exchange(waited, true)) std::this_thread::sleep_for(std::chrono::seconds(4));
  }

  TestStream stream;
  bool waited = false;
};
SLUICE_SOURCE_CONFORMANCE(NatsSourceConformance, Reader);

struct Writer : Suspendable<SinkSubjectOf<NatsSink, kNoFailures | kNoRefusals>> {
  std::string config() const override { return stream.sink_config(); }
  std::vector<std::string> stored() override {
    for (;;) {
      const JsonValue found = stream.call("$JS.API.STREAM.MSG.GET." + stream.name, fmt::format(R"({{"seq":{}}})", payloads.size() + 1));
      if (found["error"].exists()) return payloads;
      payloads.push_back(base64_decode(found["message"]["data"].text()).value());
    }
  }

  TestStream stream;
  std::vector<std::string> payloads;
};
SLUICE_SINK_CONFORMANCE(NatsSinkConformance, Writer);

// A subject that no stream captures.
struct TestSubject : TestBroker {
  [[nodiscard]] std::string sink_config() const { return config(fmt::format(R"("subject":"{}","jetstream":false)", name)); }
  // Returns once the server has processed the client's operations, with the payloads that it has sent to the client so far.
  const std::vector<std::string>& synchronize() {
    client.ping();
    while (const std::optional<Frame> message = client.receive_until_pong()) payloads.emplace_back(message->body);
    return payloads;
  }

  Client client{parse_config<SinkSettings>(sink_config()), context, Client::Inbox::kWithout};
  std::vector<std::string> payloads;
};

// Publishes all rows to each instance, once.
struct CoreReader : Suspendable<SourceSubjectOf<NatsSource, kNoFailures | kNoUnreadable>> {
  std::string config() const override { return TestBroker::config(fmt::format(R"("subject":"{}")", subject.name)); }
  std::vector<std::string> rows() override { return test_rows(); }
  SourceDriver& make() override {
    has_published = false;
    return Suspendable::make();
  }
  void wait_for_rows() override {
    if (std::exchange(has_published, true)) return;
    for (const std::string& row : test_rows()) subject.client.publish(subject.name, row);
    subject.synchronize();
  }

  TestSubject subject;
  bool has_published = false;
};

// A subscription has no position to resume from.
std::vector<ConformanceCase<SourceSubject>> core_cases() {
  std::vector cases(source_cases().begin(), source_cases().end());
  std::erase_if(cases, [](const auto& one) { return std::string_view(one.name) == "ContinuesAfterItsState"; });
  return cases;
}
SLUICE_CONFORMANCE(CoreNatsSourceConformance, CoreReader, SourceSubject, std::span<const ConformanceCase<SourceSubject>>(core_cases()));

struct CoreWriter : Suspendable<SinkSubjectOf<NatsSink, kNoFailures | kNoRefusals>> {
  CoreWriter() {
    subject.client.subscribe(subject.name);
    subject.synchronize();
  }
  std::string config() const override { return subject.sink_config(); }
  std::vector<std::string> stored() override { return subject.synchronize(); }

  TestSubject subject;
};
SLUICE_SINK_CONFORMANCE(CoreNatsSinkConformance, CoreWriter);

TEST(NatsSource, AcknowledgesOnlyWhatTheLogHas) {
  TestStream stream;
  stream.fill();
  SourceOf<NatsSource> source;
  ASSERT_FALSE(source->open(stream.source_config()));
  next_batch(*source, 5);
  ASSERT_FALSE(source->nack());
  EXPECT_EQ(stream.pending(), 5);
  next_batch(*source, 3);
  ASSERT_FALSE(source->ack());
  EXPECT_EQ(stream.pending(), 2);
}

TEST(NatsSource, ReportsRemovedUnreadMessagesUntilTheyAreAcknowledged) {
  TestStream stream;
  stream.call("$JS.API.STREAM.UPDATE." + stream.name, fmt::format(R"({{"name":"{}","storage":"memory","max_msgs":8}})", stream.name));
  stream.fill();
  Restarted<NatsSource> source;
  EXPECT_EQ(source.run(stream.source_config()), "");
  stream.fill();
  EXPECT_TRUE(source.run(stream.source_config()).starts_with("messages 13 to 16 "));
  EXPECT_TRUE(source.run(stream.source_config()).starts_with("messages 13 to 16 "));
  const std::string acknowledged = source.acknowledged(stream.source_config());
  stream.call("$JS.API.STREAM.PURGE." + stream.name);
  EXPECT_EQ(source.run(acknowledged), "");
  stream.call(stream.name, "unread");
  stream.call("$JS.API.STREAM.PURGE." + stream.name);
  EXPECT_TRUE(source.run(acknowledged).starts_with("messages 25 to 25 "));
}

TEST(NatsSource, ReportsTheDeletionOfTheNewestUnreadMessageWhileIdle) {
  TestStream stream;
  stream.fill();
  Restarted<NatsSource> source;
  EXPECT_EQ(source.run(stream.source_config()), "");
  stream.call(stream.name, "unread");
  stream.call("$JS.API.STREAM.MSG.DELETE." + stream.name, R"({"seq":13})");
  EXPECT_TRUE(source.run(stream.source_config()).starts_with("messages 13 to 13 "));
}

TEST(NatsSource, KeepsTheGapOfAnOldState) {
  TestStream stream;
  Restarted<NatsSource> first;
  EXPECT_EQ(first.run(stream.source_config()), "");
  expect_old_gaps_until_acknowledged<NatsSource>(stream.source_config(), first.state.value() + "1 1700000000000000 messages 1 to 2 left",
                                                 "messages 1 to 2 left");
}

TEST(NatsSource, FinishesAOneOffJobOnlyAfterTheRedeliveries) {
  TestStream stream;
  stream.fill();
  const std::string config = stream.source_config();
  {
    SourceOf<NatsSource> crashed;
    ASSERT_FALSE(crashed->open(config));
    next_batch(*crashed);
  }
  expect_finish_after_the_last_row<NatsSource>(config);
}

TEST(NatsSource, ReportsAReplacedStream) {
  TestStream stream;
  stream.call(stream.name, "old");
  Restarted<NatsSource> source;
  EXPECT_EQ(source.run(stream.source_config()), "");
  stream.call("$JS.API.STREAM.DELETE." + stream.name);
  stream.call("$JS.API.STREAM.CREATE." + stream.name, fmt::format(R"({{"name":"{}","storage":"memory"}})", stream.name));
  stream.fill();
  EXPECT_TRUE(source.run(stream.source_config()).contains("was replaced"));
  EXPECT_EQ(source.records, 1 + test_rows().size());
}

TEST(NatsSource, AcknowledgedMessagesAndOtherSubjectsAreNoGap) {
  TestStream queue("workqueue");
  TestStream mixed;
  mixed.call("$JS.API.STREAM.UPDATE." + mixed.name,
             fmt::format(R"({{"name":"{0}","storage":"memory","max_msgs":15,"subjects":["{0}","{0}.rare"]}})", mixed.name));
  const std::string filtered = mixed.source_config().insert(1, fmt::format(R"("subject":"{}.rare",)", mixed.name));
  Restarted<NatsSource> worker;
  Restarted<NatsSource> reader;
  for (int round = 0; round < 4; ++round) {
    queue.fill();
    mixed.fill();
    if (round == 3) mixed.call(mixed.name + ".rare", "mine");
    EXPECT_EQ(worker.run(queue.source_config()) + reader.run(filtered), "") << round;
  }
  EXPECT_EQ(reader.records, 1U);
  mixed.call(mixed.name + ".rare", "lost");
  mixed.fill();
  mixed.fill();
  EXPECT_TRUE(reader.run(filtered).contains("may have matched"));
}

TEST(NatsSource, ReportsRemovalsAmongTheUnreadMessagesOfAFilteredStream) {
  for (const char* retention : {"limits", "workqueue"}) {
    SCOPED_TRACE(retention);
    TestStream stream(retention);
    const std::string mine = stream.name + ".mine";
    stream.call("$JS.API.STREAM.UPDATE." + stream.name,
                fmt::format(R"({{"name":"{0}","storage":"memory","retention":"{1}","max_msgs_per_subject":1,"subjects":["{0}","{2}"]}})",
                            stream.name, retention, mine));
    const std::string filtered = stream.source_config().insert(1, fmt::format(R"("subject":"{}",)", mine));
    Restarted<NatsSource> source;
    stream.call(stream.name, "keeps the start of the stream");
    for (const char* payload : {"read", "replaces a message that was read"}) {
      stream.call(mine, payload);
      EXPECT_EQ(source.run(filtered), "");
    }
    stream.call(mine, "lost");
    stream.call(mine, "replaces an unread message");
    EXPECT_TRUE(source.run(filtered).ends_with("between sequences 4 and 4"));
    EXPECT_EQ(source.records, 3U);
    source.acknowledge();
    EXPECT_EQ(source.run(filtered), "");
  }
}

TEST(NatsSink, StoresAReplayedRecordOnceWithItsHeaders) {
  const TestStream stream;
  const TestRecord sent{.key = "k", .payload = std::string("\0\xff\r\n", 4), .headers = {{"empty", ""}, {"a", "b: c"}}};
  for (int attempt = 0; attempt < 2; ++attempt) {
    SinkOf<NatsSink> sink;
    ASSERT_FALSE(sink->open(stream.sink_config()));
    sink->assign({TestPartition{}});
    ASSERT_EQ(sink->write({}, {sent}).durable_next, 1U);
  }
  SourceOf<NatsSource> source;
  ASSERT_FALSE(source->open(stream.source_config()));
  const auto read = next_batch(*source);
  ASSERT_EQ(read.size(), 1U);
  EXPECT_EQ(read[0].key, sent.key);
  EXPECT_EQ(read[0].payload, sent.payload);
  EXPECT_FALSE(std::ranges::search(read[0].headers, sent.headers).empty());
}

// An interest stream without consumers keeps the ID and drops the message.
TEST(NatsSink, DoesNotCommitADuplicateThatWasNeverStored) {
  const TestStream stream("interest");
  for (const std::uint64_t durable : {1U, 0U}) {
    SinkOf<NatsSink> sink;
    ASSERT_FALSE(sink->open(stream.sink_config()));
    sink->assign({TestPartition{}});
    const WriteReport report = sink->write({}, {TestRecord{.payload = "a"}});
    EXPECT_EQ(report.durable_next, durable);
    EXPECT_EQ(report.failure.value_or(Outcome{}).text.contains("has not stored it"), durable == 0);
  }
}

}  // namespace
}  // namespace sluice::nats
