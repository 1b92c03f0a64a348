// SPDX-License-Identifier: Apache-2.0
// The host replaces an instance whose connection is dead. In most tests only the first instance fails.
#include <cstring>

#include "tests/integration/pipeline/pipeline_fixture.hpp"

namespace sluice::pipeline {
namespace {

sluice_outcome outcome_with_code(const char* code, std::uint16_t outcome_class = SLUICE_CLASS_TRANSIENT) noexcept {
  sluice_outcome outcome = make_outcome(outcome_class, SLUICE_SCOPE_CONNECTOR, "the connection is closed");
  outcome.code = {code, std::strlen(code)};
  return outcome;
}

const sluice_outcome kClosed = outcome_with_code("fake.closed");
const sluice_outcome kLibraryError = outcome_with_code("plugin.library_error");
const sluice_outcome kUncaught = outcome_with_code("plugin.exception", SLUICE_CLASS_FATAL);

class Reconnect : public PipelineTest {
 protected:
  using Failure = std::optional<sluice_outcome>;

  std::function<Failure()> in_first_instance(const sluice_outcome& outcome) {
    return [this, outcome] { return backend_.opens == 1 ? Failure(outcome) : std::nullopt; };
  }
  void write_with(const std::function<Failure()>& failure, bool durable = true) {
    backend_.on_write = [failure, durable](const sluice_batch&) {
      WriteAnswer answer;
      answer.call_failure = failure();
      answer.durable = durable;
      return answer;
    };
  }
  bool delivers(std::uint64_t next) {
    return eventually([&] { return partition().committed_next == Offset(next) && state() == State::kRunning; });
  }
  void expect_one_source_instance(const sluice_outcome& outcome) {
    backend_.on_poll = [this, outcome] { return backend_.polls <= 6 ? Failure(outcome) : std::nullopt; };
    backend_.offer({"a"});
    start({source()});
    ASSERT_TRUE(eventually([&] { return backend_.acked == 1; }));
    EXPECT_EQ(backend_.opens, 1);
  }
};

TEST_F(Reconnect, ASinkIsReopenedAfterTwoErrorsEvenIfRestartsAreOff) {
  write_with(in_first_instance(kClosed));
  produce(0, 5);
  config::ConnectorConfig config = sink();
  config.restart.enabled = false;
  start({config});
  ASSERT_TRUE(delivers(5));
  EXPECT_EQ(backend_.writes, 3);
  EXPECT_EQ(backend_.closes, 1);
  EXPECT_EQ(status().restarts, 0U);
  expect_audit();
}

TEST_F(Reconnect, SingleErrorsKeepTheInstance) {
  write_with([this] { return backend_.writes % 2 == 1 ? Failure(kClosed) : std::nullopt; });
  produce(0, 1);
  start({sink()});
  for (std::uint64_t next = 1; next < 5; ++next) {
    ASSERT_TRUE(delivers(next));
    produce(next, next + 1);
  }
  EXPECT_EQ(backend_.opens, 1);
}

TEST_F(Reconnect, AServerThatRespondsKeepsTheInstance) {
  write_with([this] {
    sluice_outcome outcome = kClosed;
    outcome.http_status = backend_.writes <= 4 ? 503 : 0;
    outcome.retry_after_ms = backend_.writes <= 4 ? 0 : 5;
    return backend_.writes <= 8 ? Failure(outcome) : std::nullopt;
  });
  produce(0, 5);
  start({sink()});
  ASSERT_TRUE(delivers(5));
  EXPECT_EQ(backend_.opens, 1);
}

TEST_F(Reconnect, UnflushedRecordsAreDeliveredAgain) {
  write_with([this] { return backend_.opens == 1 && backend_.writes > 1 ? Failure(kClosed) : std::nullopt; }, /*durable=*/false);
  config::ConnectorConfig config = sink();
  config.batching.flush_interval = 1h;
  produce(0, 2);
  start({config});
  ASSERT_TRUE(eventually([&] { return backend_.delivered().size() == 2; }));
  produce(2, 3);
  ASSERT_TRUE(delivers(3));
  EXPECT_EQ(offsets_of(backend_.delivered()), (std::vector<std::uint64_t>{0, 1, 0, 1, 2}));
  expect_audit();
}

TEST_F(Reconnect, AFlushThatALibraryInterruptedIsNotRepeated) {
  write_with([] { return Failure(); }, /*durable=*/false);
  backend_.on_flush = [this] { return backend_.flushes == 1 ? Failure(kLibraryError) : std::nullopt; };
  produce(0, 2);
  start({sink()});
  ASSERT_TRUE(delivers(2));
  EXPECT_EQ(offsets_of(backend_.delivered()), (std::vector<std::uint64_t>{0, 1, 0, 1}));
}

TEST_F(Reconnect, TheStateStaysRetryingAndTheAttemptsAddUp) {
  write_with([] { return Failure(); }, /*durable=*/false);
  backend_.on_flush = [] { return kClosed; };
  produce(0, 2);
  start({sink()});
  ASSERT_TRUE(eventually([&] { return state() == State::kRetrying; }));
  ASSERT_TRUE(eventually([&] {
    EXPECT_EQ(state(), State::kRetrying);
    return partition().attempts >= 10;
  }));
  EXPECT_GE(backend_.opens, 5);
}

TEST_F(Reconnect, ASinkThatAlreadyHasTheRecordsRunsAgain) {
  backend_.sink_capabilities |= SLUICE_CAPABILITY_OWN_POSITIONS;
  backend_.resume_at = [this](const std::string&, std::uint32_t, std::uint64_t) -> std::uint64_t { return backend_.opens == 1 ? 0 : 5; };
  write_with(in_first_instance(kClosed));
  produce(0, 5);
  start({sink()});
  ASSERT_TRUE(delivers(5));
  EXPECT_EQ(backend_.writes, 2);
}

TEST_F(Reconnect, ConsequencesOfAnOutageDoNotStopTheConnector) {
  write_with([this] { return backend_.opens > 1 ? std::nullopt : Failure(backend_.writes == 1 ? kClosed : kUncaught); });
  backend_.on_open = [this]() -> Failure {
    if (backend_.opens == 2) return kUncaught;
    return backend_.opens == 3 ? Failure(outcome_with_code("config.invalid", SLUICE_CLASS_INVALID_CONFIG)) : std::nullopt;
  };
  produce(0, 5);
  start({sink()});
  ASSERT_TRUE(delivers(5));
  EXPECT_EQ(backend_.opens, 4);
}

TEST_F(Reconnect, ABugOnANewConnectionStopsTheConnector) {
  write_with([this] { return backend_.writes == 1 ? kClosed : kUncaught; });
  produce(0, 5);
  start({sink()});
  ASSERT_TRUE(eventually([&] { return state() == State::kError; }));
  EXPECT_EQ(backend_.opens, 2);
  EXPECT_FALSE(status().next_retry_at);
}

TEST_F(Reconnect, ARetryOfDeadLettersContinues) {
  backend_.on_write = [this](const sluice_batch& batch) {
    if (batch.records[0].origin == nullptr) return refuse_every_tenth(batch, 0);
    WriteAnswer answer;
    answer.call_failure = in_first_instance(kClosed)();
    return answer;
  };
  produce(0, 30);
  start({sink()});
  ASSERT_TRUE(delivers(30));
  ASSERT_EQ(supervisor_->retry_dead_letters("out", std::nullopt).value_or(0), 3U);
  ASSERT_TRUE(eventually([&] { return backend_.delivered().size() == 30 && status().partitions.size() == 1; }));
  EXPECT_EQ(backend_.opens, 2);
}

TEST_F(Reconnect, ASourceResumesFromItsStoredState) {
  backend_.on_poll = [this] { return backend_.acked > 0 ? in_first_instance(kClosed)() : std::nullopt; };
  backend_.offer({"a", "b"});
  start({source()});
  ASSERT_TRUE(eventually([&] { return backend_.acked == 2; }));
  backend_.offer({"c"});
  ASSERT_TRUE(eventually([&] { return backend_.acked == 3 && state("in") == State::kRunning; }));
  EXPECT_EQ(backend_.restored_at(), 2U);
  EXPECT_EQ(payloads(), (std::vector<std::string>{"a", "b", "c"}));
}

TEST_F(Reconnect, ASourceStillDropsDuplicates) {
  backend_.on_poll = [this] { return backend_.acked > 0 ? in_first_instance(kClosed)() : std::nullopt; };
  backend_.offer({R"({"id":1})"});
  config::ConnectorConfig config = source();
  config.transforms_json = R"({"transforms":[{"type":"deduplicate","fields":["id"]}]})";
  start({config});
  ASSERT_TRUE(eventually([&] { return backend_.opens == 2; }));
  backend_.offer({R"({"id":1})", R"({"id":2})"});
  ASSERT_TRUE(eventually([&] { return backend_.acked == 3; }));
  EXPECT_EQ(payloads().size(), 2U);
}

TEST_F(Reconnect, AOneOffJobGivesUpOnAnExceptionThatReconnectingDoesNotCure) {
  is_one_off_ = true;
  write_with([] { return kLibraryError; });
  produce(0, 1);
  start({sink()});
  ASSERT_TRUE(eventually([&] { return state() == State::kError; }));
  EXPECT_EQ(backend_.opens, 5);
  EXPECT_EQ(status().last_error.value_or(Problem{}).text, "the connection is closed");
}

TEST_F(Reconnect, EmptyPollsBetweenErrorsDoNotHideADeadConnection) {
  backend_.on_poll = [this] { return backend_.polls % 2 == 1 ? in_first_instance(kClosed)() : std::nullopt; };
  start({source()});
  EXPECT_TRUE(eventually([&] { return backend_.opens == 2; }));
}

TEST_F(Reconnect, FailedAcknowledgementsReopenASource) {
  backend_.on_result = in_first_instance(kClosed);
  backend_.offer({"a"});
  start({source()});
  ASSERT_TRUE(eventually([&] { return backend_.polls > 2; }));
  backend_.offer({"b"});
  EXPECT_TRUE(eventually([&] { return backend_.restored_at() == 2U; }));
}

TEST_F(Reconnect, ASourceWithUnrepeatableDataIsNeverClosed) {
  backend_.source_drains = true;
  expect_one_source_instance(kLibraryError);
}

TEST_F(Reconnect, ALocalSourceKeepsItsFilesAndPorts) {
  backend_.node_local = true;
  expect_one_source_instance(kClosed);
}

}  // namespace
}  // namespace sluice::pipeline
