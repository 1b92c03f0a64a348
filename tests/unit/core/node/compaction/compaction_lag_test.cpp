// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "core/node/compaction/compaction_policy.hpp"

namespace sluice::node {
namespace {

using Action = CompactionVerdict::Action;

// Two sealed segments with ten records each, whose last ones are 70 and 50 minutes old, and an active one with ten more.
class CompactionLag : public testing::Test {
 protected:
  static TimestampUs ago(std::int64_t minutes) { return TimestampUs((1'000'000 - minutes) * 60'000'000); }
  CompactionVerdict judge(metadata::KafkaConfigs configs) {
    const metadata::TopicOptions options{.retention = {.wait_for_consumers = true}, .kafka_configs = std::move(configs)};
    return judge_compaction(options, candidate_, prefix_, ago(0));
  }

  CompactionCandidate candidate_{
      .partition = {.whole = {{Op(1), Op(10), Offset(10), ago(70), 100}, {Op(11), Op(20), Offset(20), ago(50), 100}},
                    .size_bytes = 300,
                    .last_timestamp = ago(1),
                    .next = Offset(30),
                    .unread = Offset(30)},
      .active_since = ago(5)};
  partition::CompactedPrefix prefix_;
};

TEST_F(CompactionLag, TheMinimumStopsAPassBeforeTheFirstSegmentWithAYoungRecord) {
  EXPECT_EQ(judge({}).end, Offset(30));
  const CompactionVerdict verdict = judge({{"min.compaction.lag.ms", "3600000"}});
  EXPECT_EQ(verdict.action, Action::kCompact);
  EXPECT_EQ(verdict.end, Offset(10));
  EXPECT_EQ(judge({{"min.compaction.lag.ms", "60000"}}).end, Offset(30));
  EXPECT_EQ(judge({{"min.compaction.lag.ms", "9223372036854775807"}}).action, Action::kNone);
}

TEST_F(CompactionLag, ASegmentWithRecordsEndsSoThatItCanReachTheMinimum) {
  candidate_.active_since = ago(31);
  EXPECT_EQ(judge({{"min.compaction.lag.ms", "7200000"}}).action, Action::kRoll);
  candidate_.partition.next = Offset(20);
  EXPECT_EQ(judge({{"min.compaction.lag.ms", "7200000"}}).action, Action::kNone);
}

TEST_F(CompactionLag, TheMaximumForcesAPassButWaitsForSinks) {
  prefix_ = {.published_at = ago(3), .passes = 1};
  EXPECT_EQ(judge({}).action, Action::kNone);
  EXPECT_EQ(judge({{"max.compaction.lag.ms", "240000"}}).action, Action::kNone);
  EXPECT_EQ(judge({{"max.compaction.lag.ms", "120000"}}).action, Action::kCompact);
  candidate_.partition.unread = Offset(0);
  EXPECT_EQ(judge({{"max.compaction.lag.ms", "120000"}}).action, Action::kNone);
}

}  // namespace
}  // namespace sluice::node
