// SPDX-License-Identifier: Apache-2.0
// The connectivity check, body formats and status settings.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>
#include <vector>

#include <sluice/gzip.hpp>
#include <sluice/testing/loopback_server.hpp>
#include <sluice/testing/sink_driver.hpp>

#include "http_sink.hpp"

namespace sluice::http_sink {
namespace {

class HttpSinkOptions : public ::testing::Test {
 protected:
  std::optional<Outcome> open(const std::string& keys) { return sink_->open(R"({"url": ")" + server_.url() + "\", " + keys + "}"); }
  void start(const std::string& keys) {
    const auto failure = open(keys);
    ASSERT_FALSE(failure) << failure->text;
    ASSERT_FALSE(sink_->assign({part_}).failure);
  }
  testing::WriteReport write(const std::vector<std::string>& payloads) {
    std::vector<testing::TestRecord> records;
    records.reserve(payloads.size());
    for (const std::string& payload : payloads) records.push_back({.payload = payload, .offset = records.size()});
    return sink_->write(part_, records);
  }
  Outcome outcome_of_status(int status) {
    status_ = status;
    return write({"a"}).failed.at(0).outcome;
  }
  [[nodiscard]] std::string last_body() const { return server_.seen().back().body; }

  std::atomic<int> status_{200};
  testing::LoopbackServer server_{[this](const testing::HttpSeen&) { return testing::HttpReply{.status = status_.load()}; }};
  testing::SinkOf<HttpSink> sink_;
  testing::TestPartition part_;
};

TEST_F(HttpSinkOptions, OpenRetriesByTheConnectPolicyAndThenHandsOverToTheHost) {
  const std::string closed = testing::LoopbackServer([](const testing::HttpSeen&) { return testing::HttpReply{}; }).url();
  const Outcome failure =
      sink_->open(R"({"connect": {"max_attempts": 4, "base_delay": "1ms"}, "url": ")" + closed + "\"}").value_or(Outcome{});
  EXPECT_EQ(failure.outcome_class, OutcomeClass::kTransient);
  EXPECT_EQ(failure.scope, OutcomeScope::kConnector);
  EXPECT_EQ(sink_.host().retries().size(), 3U);
}

TEST_F(HttpSinkOptions, ProbeWarnsOfStatus500UntilRecordsAreSent) {
  status_ = 500;
  start(R"("probe": "HEAD")");
  EXPECT_EQ(sink_.host().conditions().size(), 1U);
  status_ = 200;
  EXPECT_EQ(write({"a"}).durable_next, 1U);
  EXPECT_TRUE(sink_.host().conditions().empty());
}

TEST_F(HttpSinkOptions, PayloadOnlyNdjsonHasOneLinePerRecord) {
  start(R"("mode": "ndjson", "payload_only": true)");
  EXPECT_EQ(write({"\xEF\xBB\xBF{\r\n\"id\":18446744073709551617}\n", "{}\n{}", ""}).durable_next, 3U);
  EXPECT_EQ(last_body(), "{\"id\":18446744073709551617}\n\"{}\\n{}\"\n\"\"\n");
}

TEST_F(HttpSinkOptions, PayloadOnlyArrayStopsAtABinaryPayload) {
  start(R"("mode": "json_array", "payload_only": true)");
  const auto report = write({"{}", "1,2", "\xFF", "3"});
  EXPECT_EQ(last_body(), R"([{},"1,2"])");
  EXPECT_EQ(report.durable_next, 2U);
  EXPECT_EQ(report.failed.at(0).index, 2U);
  EXPECT_EQ(report.failed.at(0).outcome.code, "http.bad_payload");
}

TEST_F(HttpSinkOptions, TextModeRejectsAPayloadOfSeveralLines) {
  start(R"("mode": "text")");
  EXPECT_EQ(write({"one", "two\r\n", "three\nfour"}).failed.at(0).index, 2U);
  EXPECT_EQ(last_body(), "one\ntwo\n");
}

TEST_F(HttpSinkOptions, GzipAppliesToRecordsButNotToTheProbe) {
  start(R"("mode": "text", "compression": "gzip")");
  EXPECT_EQ(write({"one", "two"}).durable_next, 2U);
  EXPECT_EQ(server_.seen().front().header("content-encoding"), std::nullopt);
  EXPECT_EQ(server_.seen().back().header("content-encoding"), "gzip");
  EXPECT_EQ(gzip_decompress(last_body(), 100), "one\ntwo\n");
}

TEST_F(HttpSinkOptions, UnsupportedCompressionBlamesNoRecord) {
  start(R"("compression": "gzip")");
  status_ = 415;
  const auto report = write({"a"});
  EXPECT_TRUE(report.failure);
  EXPECT_TRUE(report.failed.empty());
  EXPECT_EQ(report.accepted_next, 0U);
}

TEST_F(HttpSinkOptions, ConfiguredStatusesOverrideTheDefaults) {
  start(R"("retry_statuses": [423], "reject_statuses": [410])");
  EXPECT_EQ(outcome_of_status(423).outcome_class, OutcomeClass::kTransient);
  EXPECT_EQ(outcome_of_status(503).outcome_class, OutcomeClass::kTransient);
  EXPECT_EQ(outcome_of_status(410).outcome_class, OutcomeClass::kPermanent);
}

TEST_F(HttpSinkOptions, ConflictOnAFirstRequestIsPermanent) {
  sink_.host().use_manual_clock();
  start(R"("timeout": "30s")");
  sink_.host().advance(std::chrono::minutes(1));
  EXPECT_EQ(outcome_of_status(409).outcome_class, OutcomeClass::kPermanent);
}

TEST_F(HttpSinkOptions, ConflictOnAResentRequestIsRetriedUpToTheLimit) {
  sink_.host().use_manual_clock();
  start(R"("conflict_retries": 2)");
  sink_.host().advance(std::chrono::minutes(1));
  sink_->set_call(40);  // earlier failures of other kinds do not count
  for (const int seconds : {1, 2}) {
    const Outcome outcome = outcome_of_status(409);
    EXPECT_EQ(outcome.outcome_class, OutcomeClass::kTransient);
    EXPECT_EQ(outcome.retry_after, std::chrono::seconds(seconds));
  }
  EXPECT_EQ(outcome_of_status(409).outcome_class, OutcomeClass::kPermanent);
}

TEST_F(HttpSinkOptions, ConflictRightAfterARestartIsRetried) {
  start(R"("timeout": "1h")");  // test records are older than the sink
  EXPECT_EQ(outcome_of_status(409).outcome_class, OutcomeClass::kTransient);
}

}  // namespace
}  // namespace sluice::http_sink
