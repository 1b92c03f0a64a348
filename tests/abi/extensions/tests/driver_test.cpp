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

}  // namespace sluice::testing
