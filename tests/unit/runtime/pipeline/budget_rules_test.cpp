// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/disk/budget_rules.hpp"

#include <gtest/gtest.h>

namespace sluice::pipeline {
namespace {

constexpr VolumeSpace volume_in_mib(std::uint64_t free, std::uint64_t total) {
  return {.free = free << 20U, .total = total << 20U};
}

bool job_waits(const VolumeSpace& space, std::uint64_t held_mib, bool is_waiting = false) {
  return exceeds_budget(space, held_mib << 20U, {held_mib << 20U}, is_waiting);
}

client::TopicInfo topic_keeping(std::optional<std::uint64_t> mib, std::optional<int> days, const char* stream = "logs") {
  client::TopicInfo topic{.name = {stream, "t"}};
  topic.options.retention = {.wait_for_consumers = true, .hard_bytes = 10ULL << 30U};
  if (mib) topic.options.retention.bytes = *mib << 20U;
  if (days) topic.options.retention.age = std::chrono::days(*days);
  return topic;
}

TEST(DiskBudget, ALargeVolumeIsShortOnlyNearItsLastGibibyte) {
  EXPECT_FALSE(volume_in_mib(1300, 1'000'000).is_short());
  EXPECT_TRUE(volume_in_mib(1200, 1'000'000).is_short());
  EXPECT_FALSE(job_waits(volume_in_mib(1200, 1'000'000), 900'000));
  EXPECT_TRUE(job_waits(volume_in_mib(1000, 1'000'000), 900'000));
  EXPECT_FALSE(VolumeSpace().is_short());
}

TEST(DiskBudget, OnlyAJobThatHoldsMoreThanIsLeftWaits) {
  const VolumeSpace space = volume_in_mib(20, 96);
  EXPECT_TRUE(exceeds_budget(space, 66U << 20U, {66U << 20U, 10U << 20U}, false));
  EXPECT_FALSE(exceeds_budget(space, 10U << 20U, {66U << 20U, 10U << 20U}, false));
}

TEST(DiskBudget, NoJobWaitsForTheFilesOfAnotherProgram) {
  EXPECT_FALSE(job_waits(volume_in_mib(10, 100'000), 200));
}

TEST(DiskBudget, SmallJobsWaitOnlyIfTheyHoldMuchTogether) {
  const VolumeSpace space = volume_in_mib(100, 100'000);
  std::vector<std::uint64_t> held{90'000ULL << 20U, 2U << 20U, 60U << 20U};
  EXPECT_TRUE(exceeds_budget(space, held[0], held, false));
  EXPECT_FALSE(exceeds_budget(space, held[1], held, false));
  EXPECT_FALSE(exceeds_budget(space, held[2], held, false));
  EXPECT_FALSE(exceeds_budget(space, held[2], held, true));
  held.insert(held.end(), 4, held[2]);
  EXPECT_TRUE(exceeds_budget(space, held[2], held, false));
  EXPECT_FALSE(exceeds_budget(space, held[1], held, false));
}

TEST(DiskBudget, AWaitingJobResumesBelowTheLimit) {
  EXPECT_TRUE(job_waits(volume_in_mib(28, 96), 60, true));
  EXPECT_FALSE(job_waits(volume_in_mib(31, 96), 60, true));
  EXPECT_TRUE(job_waits(volume_in_mib(22, 96), 13, true));
  EXPECT_FALSE(job_waits(volume_in_mib(22, 96), 11, true));
}

TEST(DiskBudget, AClusterHasTheSpaceOfItsMajority) {
  EXPECT_EQ(free_on_majority({7}), 7U);
  EXPECT_EQ(free_on_majority({1, 9, 5}), 5U);
  EXPECT_EQ(free_on_majority({9, 1}), 1U);
}

TEST(DiskBudget, OnlyTopicsWithoutAWishForHistoryAreFreedEarly) {
  EXPECT_EQ(history_of(topic_keeping(64, 1), {}, true), History::kDisposable);
  EXPECT_EQ(history_of(topic_keeping(64, 1), {}, false), History::kDisposable);
  EXPECT_EQ(history_of(topic_keeping({}, 1), {}, true), History::kDisposable);
  EXPECT_EQ(history_of(topic_keeping({}, {}), {}, true), History::kLimited);
  EXPECT_EQ(history_of(topic_keeping({}, {}), {}, false), History::kLimited);
  EXPECT_EQ(history_of(topic_keeping(65, 1), {}, true), History::kLimited);
  EXPECT_EQ(history_of(topic_keeping({}, 7), {}, true), History::kLimited);
  EXPECT_EQ(history_of(topic_keeping(64, 1, "kafka"), {}, true), History::kKept);
  EXPECT_EQ(history_of(topic_keeping(64, 1, "dlq"), {}, true), History::kKept);
  client::TopicInfo compacted = topic_keeping(64, 1);
  compacted.options.cleanup = client::Cleanup::kCompactAndDelete;
  EXPECT_EQ(history_of(compacted, {}, true), History::kKept);
}

TEST(DiskBudget, ATopicWhoseSizeLimitWasLiftedIsNeverFreed) {
  const std::vector<config::StreamConfig> streams{{.name = {"logs", "first"}, .topic = topic_keeping(64, 1).options}};
  EXPECT_EQ(history_of(topic_keeping(64, 1), streams, true), History::kDisposable);
  EXPECT_EQ(history_of(topic_keeping(64, {}), streams, true), History::kLimited);
  EXPECT_EQ(history_of(topic_keeping({}, 1), streams, true), History::kKept);
  EXPECT_EQ(history_of(topic_keeping({}, {}), streams, true), History::kKept);
  client::TopicInfo unlimited = topic_keeping({}, {});
  unlimited.options.retention.hard_bytes.reset();
  EXPECT_EQ(history_of(unlimited, {}, true), History::kKept);
}

}  // namespace
}  // namespace sluice::pipeline
