// SPDX-License-Identifier: Apache-2.0
// Batch growth and pacing of bulk connectors.
#include "runtime/pipeline/bulk.hpp"

#include <algorithm>

#include "tests/integration/pipeline/pipeline_fixture.hpp"

namespace sluice::pipeline {
namespace {

TEST(BulkLimits, OnlyLimitsThatTheConfigurationLeavesOutGrow) {
  config::BatchingConfig batching{.records_is_default = true, .unacked_records_is_default = true};
  EXPECT_EQ(effective_batching(batching, false).records_max, 1000U);
  EXPECT_EQ(effective_batching(batching, false).min_interval, 0ms);
  EXPECT_EQ(effective_batching(batching, true).records_max, 10'000U);
  EXPECT_EQ(effective_batching(batching, true).unacked_records_max, 100'000U);
  batching.unacked_records_max = 2500;
  batching.unacked_records_is_default = false;
  EXPECT_EQ(effective_batching(batching, true).records_max, 2500U);
  batching.records_is_default = false;
  EXPECT_EQ(effective_batching(batching, true), batching);
}

TEST(BulkLimits, ASinkThatWritesObjectsIsFlushedRarelyUnlessConfigured) {
  const auto defaults = object_batching({.unacked_records_is_default = true, .flush_interval_is_default = true});
  EXPECT_EQ(defaults.flush_interval, std::chrono::minutes(5));
  EXPECT_EQ(defaults.unacked_records_max, 1'000'000U);
  EXPECT_EQ(object_batching({}), config::BatchingConfig{});
}

TEST(BulkLimits, PollsArePacedOnlyWithoutARecentBacklog) {
  PollPacer pacer(50ms);
  const auto burst = [&](Instant at) {
    for (std::uint64_t i = 0; i < Pacer::kBurst; ++i) {
      pacer.polled(at, 3, false);
      EXPECT_LE(pacer.next_poll_at(), at);
      pacer.drained(at);
    }
  };
  burst(10s);
  EXPECT_EQ(pacer.next_poll_at(), 10s + 50ms);
  pacer.polled(11s, 3, true);
  burst(11s + 999ms);
  EXPECT_LE(pacer.next_poll_at(), 11s);
  burst(12s);
  EXPECT_EQ(pacer.next_poll_at(), 12s + 50ms);
}

TEST(QuietWorkers, WakeTogetherWithinOnePeriod) {
  EXPECT_EQ(next_shared_wake(10s, 2s), 12s);
  EXPECT_EQ(next_shared_wake(11s + 999ms, 2s), 12s);
}

TEST(BulkLimits, OccasionalRecordsNeverWait) {
  Pacer pacer(50ms);
  for (Instant now = 10s; now < 20s; now += 15ms) {
    pacer.count(now, 100);
    ASSERT_LE(pacer.next_at(), now);
  }
}

TEST(BulkLimits, PacingLastsWhileWaitsGatherRecords) {
  Pacer pacer(50ms);
  Instant now = 10s;
  for (std::uint64_t i = 0; i < Pacer::kBurst; ++i) pacer.count(now, 1);
  for (int wait = 0; wait < 100; ++wait) {
    ASSERT_EQ(pacer.next_at(), now + 50ms);
    now += 51ms;
    pacer.count(now, wait < 99 ? Pacer::kBurst : 1);
  }
  EXPECT_LE(pacer.next_at(), now);
}

class BulkPipeline : public PipelineTest {
 protected:
  // Starts a buffering sink and waits until its first five records are committed and five more are written.
  void start_paced_sink(std::chrono::milliseconds min_interval) {
    backend_.bulk = true;
    backend_.sink_capabilities |= SLUICE_CAPABILITY_REPLAY_IDEMPOTENT;
    backend_.on_write = [](const sluice_batch&) {
      WriteAnswer buffered;
      buffered.durable = false;
      return buffered;
    };
    config::ConnectorConfig config = sink();
    config.batching.min_interval = min_interval;
    produce(0, 5);
    start({config});
    ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(5); }));
    produce(5, 10);
    ASSERT_TRUE(eventually([&] { return backend_.delivered().size() == 10; }));
  }
};

TEST_F(BulkPipeline, ADeferredCommitIsSentWithoutFurtherRecords) {
  start_paced_sink(200ms);
  EXPECT_TRUE(eventually([&] { return partition().committed_next == Offset(10); }));
}

TEST_F(BulkPipeline, AShutdownCommitsAtOnce) {
  start_paced_sink(1h);
  ASSERT_TRUE(eventually([&] { return backend_.flushes == 2; }));
  EXPECT_FALSE(eventually([&] { return partition().committed_next == Offset(10); }, 1s));
  stop();
  EXPECT_EQ(client_->position(topic().partitions[0].ref, "out").value().value_or(client::GroupPosition{}).committed_next, Offset(10));
}

TEST_F(BulkPipeline, ASinkThatCanRepeatRecordsCommitsEveryBatch) {
  backend_.bulk = true;
  config::ConnectorConfig config = sink();
  config.batching.min_interval = 1h;
  config.batching.records_max = 2;
  produce(0, 10);
  start({config});
  EXPECT_TRUE(eventually([&] { return partition().committed_next == Offset(10); }));
}

TEST_F(BulkPipeline, ABacklogIsPolledInLargeBatchesWithoutPauses) {
  backend_.bulk = true;
  backend_.source_batches_in_flight = 2;
  backend_.offer(std::vector<std::string>(12'000, "line"));
  config::ConnectorConfig config = source(2);
  config.batching.records_is_default = true;
  config.batching.min_interval = 1h;
  start({config});
  ASSERT_TRUE(eventually([&] { return backend_.acked == 12'000; }));
  EXPECT_EQ(std::max(topic().partitions[0].next_offset, topic().partitions[1].next_offset), Offset(10'000));
}

TEST_F(BulkPipeline, ATransformedBacklogKeepsItsOrderWhenRecordsGetLarger) {
  backend_.bulk = true;
  backend_.source_batches_in_flight = 2;
  // Polls grow to 4000 records during the short ones, and the next poll ends at its byte limit.
  std::vector<std::string> input;
  std::vector<std::string> expected;
  for (int n = 0; n < 6000; ++n) {
    const std::string text(n < 3000 ? 1 : 1500, 'x');
    input.push_back(fmt::format(R"({{"n":{},"token":1,"text":"{}"}})", n, text));
    expected.push_back(fmt::format(R"({{"n":{},"text":"{}"}})", n, text));
  }
  backend_.offer(input);
  config::ConnectorConfig config = source();
  config.batching.records_is_default = true;
  config.transforms_json = R"({"transforms":[{"type":"delete_fields","fields":["token"]}]})";
  start({config});
  ASSERT_TRUE(eventually([&] { return backend_.acked == input.size(); }));
  EXPECT_TRUE(payloads() == expected);
  EXPECT_EQ(status("in").nacks, 0U);
}

}  // namespace
}  // namespace sluice::pipeline
