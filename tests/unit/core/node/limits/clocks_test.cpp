// SPDX-License-Identifier: Apache-2.0
#include <limits>

#include <gtest/gtest.h>

#include "core/node/clock/arrival_times.hpp"
#include "core/node/clock/node_clock.hpp"
#include "core/node/cluster/member_watch.hpp"

namespace sluice::node {
namespace {

constexpr std::int64_t kDayUs = 86'400'000'000;

TEST(NodeClock, RetentionFollowsAForwardJumpOnlyAfterItsProbation) {
  ManualClock system;
  NodeClock clock(system);
  const TimestampUs before = system.wall();
  EXPECT_FALSE(clock.poll());
  system.set_wall(before + kDayUs);
  EXPECT_EQ(clock.wall(), system.wall());
  EXPECT_EQ(clock.retention_time(), before);
  EXPECT_TRUE(clock.poll());
  EXPECT_FALSE(clock.poll());
  system.advance(kClockJumpProbation - std::chrono::seconds(1));
  EXPECT_EQ(clock.retention_time(), system.wall() - kDayUs);
  system.advance(std::chrono::seconds(1));
  EXPECT_EQ(clock.retention_time(), system.wall());
  system.set_wall(before);
  EXPECT_EQ(clock.retention_time(), before);
}

TEST(NodeClock, KeepsTheClustersTimeAcrossAJump) {
  ManualClock system;
  NodeClock clock(system);
  const TimestampUs before = system.wall();
  clock.follow(clock_base(before, system.monotonic()));
  system.set_wall(before + 5'000'000);
  EXPECT_EQ(clock.wall(), system.wall());
  system.set_wall(before + kDayUs);
  EXPECT_EQ(clock.wall(), before);
}

TEST(ArrivalTimes, NeverOverstatesAnAgeAndStaysSmall) {
  constexpr std::uint64_t kRecords = 20'000;
  constexpr std::chrono::seconds kPause{30};
  ArrivalTimes times;
  for (std::uint64_t next = 1; next <= kRecords; ++next) times.note(Offset(next), next * kPause);
  EXPECT_LT(times.marks().size(), 300U);
  for (std::uint64_t next = 1; next <= kRecords; ++next) {
    const std::chrono::microseconds age = (kRecords - next) * kPause;
    const auto measured = times.age_below(Offset(next), kRecords * kPause);
    ASSERT_TRUE(measured && *measured <= age && *measured >= age - age / 16) << next;
  }
  EXPECT_FALSE(times.age_below(Offset(kRecords + 1), kRecords * kPause));
}

TEST(MemberWatch, NamesAWrongClockOnceAfterADelay) {
  ManualClock clock;
  MemberWatch watch({"a", "b", "c"});
  std::size_t warnings = 0;
  for (int second = 0; second < 5; ++second, clock.advance(std::chrono::seconds(1))) {
    for (const std::size_t member : {0U, 1U}) watch.hear(member, {clock.wall()}, clock.monotonic());
    watch.hear(2, {TimestampUs(std::numeric_limits<std::int64_t>::max())}, clock.monotonic());
    const MemberWatch::Review review = watch.review(clock.monotonic());
    warnings += review.warnings.size();
    EXPECT_EQ(review.cluster_time, clock_base(clock.wall(), clock.monotonic()));
    EXPECT_EQ(watch.readings(2).wrong_clock, second >= 2);
    EXPECT_FALSE(watch.readings(0).wrong_clock);
  }
  EXPECT_EQ(warnings, 1U);
}

TEST(MemberWatch, ContinuesTheClustersTimeWhenTheOnlyTwoClocksDisagree) {
  ManualClock clock;
  MemberWatch watch({"a", "b", "c"});
  const ClockBase right = clock_base(clock.wall(), clock.monotonic());
  watch.hear(0, {clock.wall()}, clock.monotonic());
  EXPECT_FALSE(watch.review(clock.monotonic()).cluster_time);
  for (const std::int64_t offset : {kDayUs, -kDayUs}) {
    watch.hear(1, {clock.wall() + offset}, clock.monotonic());
    EXPECT_EQ(watch.review(clock.monotonic()).cluster_time, right);
  }
}

}  // namespace
}  // namespace sluice::node
