// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/crew.hpp"

#include <gtest/gtest.h>

namespace sluice::pipeline {
namespace {

ConnectorStatus instance(State state, std::int64_t since, std::uint32_t partition) {
  ConnectorStatus status;
  status.state = state;
  status.since = TimestampUs(since);
  status.partitions.resize(1);
  status.partitions[0].partition = PartitionIndex(partition);
  return status;
}

TEST(MergedStatus, IsTheStateThatNeedsMostAttention) {
  const auto together = merged({instance(State::kRunning, 1, 0), instance(State::kRetrying, 2, 1), instance(State::kRunning, 3, 2)});
  EXPECT_EQ(together.state, State::kRetrying);
  EXPECT_EQ(together.since, TimestampUs(2));
  EXPECT_EQ(merged({instance(State::kRunning, 1, 0), instance(State::kError, 2, 1)}).state, State::kError);
  EXPECT_EQ(merged({instance(State::kPaused, 1, 0), instance(State::kPaused, 2, 1)}).state, State::kPaused);
}

TEST(MergedStatus, HasAllPartitionsInOrderAndTheSumOfTheRest) {
  ConnectorStatus a = instance(State::kRunning, 1, 1);
  ConnectorStatus b = instance(State::kRunning, 1, 0);
  a.bytes_out = 5;
  b.bytes_out = 7;
  a.restarts = b.restarts = 1;
  a.plugin_metrics = {{.name = "requests", .value = 2, .is_counter = true}, {.name = "breaker_open", .value = 1}};
  b.plugin_metrics = {{.name = "requests", .value = 3, .is_counter = true}, {.name = "breaker_open", .value = 0}};
  a.last_error.emplace().at = TimestampUs(10);
  b.last_error.emplace().at = TimestampUs(20);
  const ConnectorStatus together = merged({a, b});
  ASSERT_EQ(together.partitions.size(), 2U);
  EXPECT_EQ(together.partitions[0].partition, PartitionIndex(0));
  EXPECT_EQ(together.bytes_out, 12U);
  EXPECT_EQ(together.restarts, 1U) << "all are restarted together";
  EXPECT_EQ(together.plugin_metrics, (std::vector<plugin::PluginMetric>{{.name = "requests", .value = 5, .is_counter = true},
                                                                        {.name = "breaker_open", .value = 1, .worker = 0},
                                                                        {.name = "breaker_open", .value = 0, .worker = 1}}));
  EXPECT_EQ(together.last_error->at, TimestampUs(20));
}

}  // namespace
}  // namespace sluice::pipeline
