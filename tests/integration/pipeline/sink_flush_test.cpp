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
