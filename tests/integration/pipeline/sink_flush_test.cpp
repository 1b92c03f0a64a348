// SPDX-License-Identifier: Apache-2.0
// When a sink is flushed, and what its shutdown waits for.
#include "tests/integration/pipeline/pipeline_fixture.hpp"

namespace sluice::pipeline {
namespace {

class SinkFlush : public PipelineTest {
 protected:
  void start_buffering_sink(std::chrono::milliseconds flush_interval) {
    backend_.on_write = [](const sluice_batch&) {
      WriteAnswer buffered;
      buffered.durable = false;
      return buffered;
    };
    config::ConnectorConfig config = sink();
    config.batching.flush_interval = flush_interval;
    config.stall_after = 100ms;
    produce(0, 5);
    start({config});
    ASSERT_TRUE(eventually([&] { return backend_.delivered().size() == 5; }));
  }
};

TEST_F(SinkFlush, AnIdleSinkHoldsRecordsWithoutStallingUntilItStops) {
  start_buffering_sink(1h);
  produce(5, 10);
  ASSERT_TRUE(eventually([&] { return backend_.delivered().size() == 10; }));
  EXPECT_FALSE(eventually([&] { return backend_.flushes > 0; }, 2s));
  EXPECT_EQ(state(), State::kRunning);
  EXPECT_EQ(partition().committed_next, Offset(0));
  stop();
  EXPECT_EQ(client_->position(topic().partitions[0].ref, "out").value().value_or(client::GroupPosition{}).committed_next, Offset(10));
}

TEST_F(SinkFlush, RecordsAreCommittedWhenTheIntervalEnds) {
  start_buffering_sink(200ms);
  EXPECT_TRUE(eventually([&] { return partition().committed_next == Offset(5); }));
}

TEST_F(SinkFlush, AfterTheInputHasEndedOneFlushCoversTheWholeLog) {
  constexpr std::uint64_t kRecords = 201;
  // The read in flight returns the first new record, with a high watermark that lacks the second.
  backend_.on_write = [this, next = std::uint64_t{1}](const sluice_batch& batch) mutable {
    if (batch.records[batch.record_count - 1].offset + 1 == next && next < kRecords) {
      for (int i = 0; i < 2; ++i, ++next) produce(next, next + 1);
    }
    WriteAnswer buffered;
    buffered.durable = false;
    return buffered;
  };
  config::ConnectorConfig config = sink();
  config.batching.flush_interval = 1h;
  input_has_ended_ = true;
  produce(0, 1);
  start({config});
  ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(kRecords); }));
  EXPECT_EQ(backend_.flushes, 1);
}

TEST_F(SinkFlush, AFencedSinkDoesNotWaitForItsCommit) {
  shutdown_deadline_ = 60s;
  start({sink()});
  ASSERT_TRUE(eventually([&] { return state() == State::kRunning; }));
  ASSERT_TRUE(store_->offsets.begin_assignment(topic().partitions[0].ref, {.group = "out"}));
  produce(0, 1);
  EXPECT_TRUE(eventually([&] { return state() == State::kError; }));
}

}  // namespace
}  // namespace sluice::pipeline
