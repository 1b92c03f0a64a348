// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>

#include <sluice/testing/source_driver.hpp>

#include "table_source.hpp"

namespace sluice::testing {

TEST(DriverExtensions, ReportsTheTopicOfEachRecord) {
  SourceOf<TableSource> source;
  ASSERT_FALSE(source->open(R"({"topics": ["a", "", "b"]})"));
  std::vector<std::string> topics;
  const PollReport report = source->poll();
  std::ranges::transform(report.records, std::back_inserter(topics), &TakenRecord::topic);
  EXPECT_EQ(topics, (std::vector<std::string>{"a", "", "b"}));
}

TEST(DriverExtensions, StoresACheckpointOnlyWhenItIsAcknowledged) {
  SourceOf<TableSource> source;
  ASSERT_FALSE(source->open());
  EXPECT_TRUE(source->poll().result_requested);
  ASSERT_FALSE(source->nack());
  EXPECT_EQ(source->stored_state(), std::nullopt);
  EXPECT_EQ(source.host().conditions().at(0).subject, "main");
  source->poll();
  ASSERT_FALSE(source->ack());
  EXPECT_EQ(source->stored_state(), "partitions=4");
  EXPECT_TRUE(source.host().conditions().empty());
}

TEST(DriverExtensions, RunsAnInstanceActionAndShowsTheTables) {
  SourceOf<TableSource> source;
  EXPECT_THROW((void)source->act("snapshot"), ContractViolation);
  ASSERT_FALSE(source->open());
  EXPECT_EQ(source.host().tables().at(0).name, "public.old");
  source->poll({.max_record_bytes = 77});
  EXPECT_EQ(source->act("snapshot", R"({"table": "public.t"})").result, R"({"max_record_bytes":77})");
  ASSERT_EQ(source.host().tables().size(), 1U);
  EXPECT_EQ(source.host().tables().at(0).state, "snapshot");
  EXPECT_EQ(source->act("snapshot").failure.value_or(Outcome{}).code, "table.unknown");
  EXPECT_EQ(source->act("snapshot").failure.value_or(Outcome{}).scope, OutcomeScope::kRecord);
  EXPECT_EQ(source->act("slot").failure.value_or(Outcome{}).code, "action.unknown");
  EXPECT_THROW((void)source->act("snapshot", "[]"), ContractViolation);
}

TEST(DriverExtensions, RunsADetachedActionWithoutAnOpenInstance) {
  SourceOf<TableSource> source;
  EXPECT_EQ(source.act_detached(R"({"slot": "s"})", "slot").result, R"({"slot":"s","key":"test"})");
  EXPECT_EQ(source.act_detached(R"({"slot": "a b"})", "slot").failure.value_or(Outcome{}).pointer, "/slot");
  EXPECT_EQ(source.act_detached("{}", "snapshot").failure.value_or(Outcome{}).code, "action.unknown");
  EXPECT_THROW((void)source.act_detached(R"({"slot": "\""})", "slot"), ContractViolation);
}

}  // namespace sluice::testing
