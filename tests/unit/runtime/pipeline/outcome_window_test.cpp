// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/outcome_window.hpp"

#include <gtest/gtest.h>

#include <string>

namespace sluice::pipeline {
namespace {

// So many dead letters; what the last one led to.
std::string bury(OutcomeWindow& window, int records = 1) {
  plugin::Outcome why;
  why.text = "no";
  std::optional<plugin::Outcome> stop;
  for (int i = 0; i < records; ++i) stop = window.dead_lettered(why);
  return stop ? stop->text.substr(0, stop->text.find(" records")) : "goes on";
}

TEST(OutcomeWindow, IsSilentBelowItsMinimum) {
  OutcomeWindow window(0.5);
  EXPECT_EQ(bury(window, 99), "goes on");
  EXPECT_FALSE(window.stop());
  EXPECT_EQ(bury(window), "100 of the last 100");
}

TEST(OutcomeWindow, ExactlyTheRatioIsAllowed) {
  OutcomeWindow window(0.5);
  window.delivered(50);
  EXPECT_EQ(bury(window, 50), "goes on");
  EXPECT_EQ(bury(window), "51 of the last 101");
}

TEST(OutcomeWindow, ForgetsWhatIsOlderThanItsMaximum) {
  OutcomeWindow window(0.0);
  bury(window, 400);
  window.delivered(600);
  EXPECT_EQ(bury(window), "400 of the last 1000");
  window.delivered(300);
  EXPECT_EQ(bury(window), "100 of the last 1000");
  window.delivered(5'000'000'000);
  EXPECT_EQ(bury(window), "1 of the last 1000");
}

TEST(OutcomeWindow, RatioOfOneNeverStops) {
  OutcomeWindow window(1.0);
  EXPECT_EQ(bury(window, 5000), "goes on");
}

TEST(OutcomeWindow, RatioOfZeroStopsAtTheFirstOnceJudged) {
  OutcomeWindow window(0.0);
  window.delivered(100);
  EXPECT_EQ(bury(window), "1 of the last 101");
}

TEST(OutcomeWindow, StopsEverybodyForGood) {
  OutcomeWindow window(0.5);
  bury(window, 100);
  window.delivered(900);
  ASSERT_TRUE(window.stop()) << "others go on delivering for a while";
  EXPECT_EQ(window.stop()->code, "pipeline.dead_letter_ratio");
}

}  // namespace
}  // namespace sluice::pipeline
