// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include <sluice/delivery/chunked_sink.hpp>
#include <sluice/retry_call.hpp>
#include <sluice/testing/sink_driver.hpp>

namespace chunked_delivery_test {
namespace {

using sluice::Outcome;
using sluice::OutcomeClass;
using sluice::OutcomeScope;
using sluice::testing::SinkOf;
using sluice::testing::TestPartition;
using sluice::testing::WriteReport;

struct Script {
  std::vector<std::string> stored;
  std::vector<std::size_t> pushes;                          // records of each
  std::function<void()> on_connect = [] {};                 // throws to fail
  std::function<void(const std::string& payload)> on_push;  // throws to refuse the push that this payload is in
};

struct ScriptedSink final : sluice::ChunkedSink {
  struct Config {
    static void bind(sluice::Binding<Config>& /*b*/) {}
  };
  static constexpr sluice::Descriptor kDescriptor{.id = "scripted", .summary = "Keeps what is pushed, and fails as a test says"};
  static inline Script* script = nullptr;

  ScriptedSink(Config /*config*/, sluice::Context& context) : ChunkedSink(context, {.max_records = 4, .max_bytes = sluice::kKiB}) {}
  void open() override { sluice::check_connectivity(context(), {}, script->on_connect); }
  void push(const sluice::Batch& /*batch*/, std::span<const sluice::Record> records) override {
    script->pushes.push_back(records.size());
    std::vector<std::string> taken;
    for (const sluice::Record& record : records) {
      taken.emplace_back(record.payload_or_empty());
      if (script->on_push) script->on_push(taken.back());
    }
    script->stored.insert(script->stored.end(), taken.begin(), taken.end());
  }
};

class ChunkedDelivery : public ::testing::Test {
 protected:
  void SetUp() override { ScriptedSink::script = &script_; }
  void start() {
    ASSERT_FALSE(sink_->open("{}"));
    ASSERT_FALSE(sink_->assign({part_}).failure);
  }
  WriteReport write(const std::vector<std::string>& payloads) { return sink_->write(part_, payloads); }

  Script script_;
  SinkOf<ScriptedSink> sink_;
  TestPartition part_;
};

TEST_F(ChunkedDelivery, PushesInChunksAndInOrder) {
  start();
  EXPECT_EQ(write({"a", "b", "c", "d", "e"}).durable_next, 5U);
  EXPECT_EQ(script_.pushes, (std::vector<std::size_t>{4, 1}));
  EXPECT_EQ(script_.stored, (std::vector<std::string>{"a", "b", "c", "d", "e"}));
}

TEST_F(ChunkedDelivery, LimitsTheBytesOfAPush) {
  start();
  const std::string half(512, 'x');
  EXPECT_EQ(write({half, half, "a", std::string(2000, 'x'), "b"}).durable_next, 5U);
  EXPECT_EQ(script_.pushes, (std::vector<std::size_t>{2, 1, 1, 1}));
}

TEST_F(ChunkedDelivery, TellsHowFarItGotWhenItFails) {
  script_.on_push = [](const std::string& payload) {
    if (payload == "f") throw sluice::TransientError("test.busy", "busy");
  };
  start();
  const WriteReport report = write({"a", "b", "c", "d", "e", "f", "g"});
  EXPECT_EQ(report.durable_next, 4U);
  ASSERT_EQ(report.failed.size(), 1U);
  EXPECT_EQ(report.failed[0].index, 4U);
  EXPECT_EQ(report.failed[0].outcome.outcome_class, OutcomeClass::kTransient);
  EXPECT_EQ(script_.stored.size(), 4U);
}

TEST_F(ChunkedDelivery, FindsTheRecordToBlame) {
  script_.on_push = [](const std::string& payload) {
    if (payload == "c") throw sluice::RecordError("test.bad", "bad");
  };
  start();
  const WriteReport report = write({"a", "b", "c", "d", "e"});
  EXPECT_EQ(report.durable_next, 2U);
  ASSERT_EQ(report.failed.size(), 1U);
  EXPECT_EQ(report.failed[0].index, 2U);
  EXPECT_EQ(script_.stored, (std::vector<std::string>{"a", "b"}));
}

TEST_F(ChunkedDelivery, StopsAtTheRecordThatMeetsABug) {
  script_.on_push = [](const std::string& payload) { static_cast<void>(payload.at(0)); };
  start();
  const WriteReport report = write({"a", "b", "c", "", "e"});
  EXPECT_EQ(report.durable_next, 3U);
  EXPECT_EQ(script_.stored, (std::vector<std::string>{"a", "b", "c"}));
  EXPECT_TRUE(report.failed.empty());
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->outcome_class, OutcomeClass::kFatal);
  EXPECT_EQ(report.failure->code, "plugin.exception");
  EXPECT_NE(report.failure->text.find("std::out_of_range in push"), std::string::npos) << report.failure->text;
  EXPECT_NE(report.failure->text.find("(offset 3 of "), std::string::npos) << report.failure->text;
}

TEST_F(ChunkedDelivery, DoesNotBisectAfterALibrarysException) {
  script_.on_push = [](const std::string& /*payload*/) { throw std::runtime_error("connection lost"); };
  start();
  const WriteReport report = write({"a", "b", "c"});
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->code, "plugin.library_error");
  EXPECT_EQ(script_.pushes, std::vector<std::size_t>{3});
}

TEST_F(ChunkedDelivery, BlamesNoRecordForABackEndThatIsAway) {
  script_.on_push = [](const std::string&) { throw sluice::ConnectorError("test.away", "refused"); };
  start();
  const WriteReport report = write({"a", "b"});
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->scope, OutcomeScope::kConnector);
  EXPECT_TRUE(report.failed.empty());
  EXPECT_EQ(report.durable_next, 0U);
}

TEST_F(ChunkedDelivery, DoesNotOpenOnABackEndThatIsAway) {
  script_.on_connect = [] { throw sluice::ConnectorError("test.away", "refused"); };
  const std::optional<Outcome> failure = sink_->open("{}");
  ASSERT_TRUE(failure);
  EXPECT_EQ(failure->outcome_class, OutcomeClass::kTransient);
}

TEST_F(ChunkedDelivery, PushesNothingAfterCancel) {
  start();
  sink_->cancel();
  const WriteReport report = write({"a"});
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->outcome_class, OutcomeClass::kCancelled);
  EXPECT_TRUE(script_.pushes.empty());
}

}  // namespace
}  // namespace chunked_delivery_test
