// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/recent_log.hpp"

#include <gtest/gtest.h>

namespace sluice::logging {
namespace {

TEST(RecentLog, KeepsTheNewestLinesOfEachConnectorWhileTheClockGoesBack) {
  RecentLog log;
  log.add("quiet", TimestampUs(9000), Level::kInfo, "only");
  for (int i = 0; i < 1500; ++i) log.add("noisy", TimestampUs(5000 - i), Level::kInfo, std::to_string(i));
  EXPECT_EQ(log.read("quiet", 0, 10).size(), 1U);
  EXPECT_EQ(log.read("noisy", std::nullopt, 2).at(0).message, "1498");
  const RecentLine oldest = log.read("noisy", 0, 1).at(0);
  EXPECT_EQ(oldest.message, "500");
  EXPECT_EQ(log.read("noisy", oldest.sequence, 1).at(0).message, "501");
}

TEST(RecentLog, LimitsBytesAndConnectors) {
  RecentLog log;
  for (int i = 0; i < 20; ++i) log.add("first", TimestampUs(1), Level::kInfo, std::string(16U << 10, 'x'));
  EXPECT_EQ(log.read("first", 0, 100).size(), 8U);
  for (int i = 0; i < 1024; ++i) log.add(std::to_string(i), TimestampUs(1), Level::kInfo, "line");
  EXPECT_TRUE(log.read("first", 0, 100).empty());
}

}  // namespace
}  // namespace sluice::logging
