// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/split_roster.hpp"

#include <gtest/gtest.h>

namespace sluice::pipeline {
namespace {

client::SourceState state_of(std::uint64_t sequence, std::uint64_t in) {
  return {.sequence = sequence, .accounting = {.delivered = in}, .in = in};
}

// Read far enough to have a state.
KnownSplit known(const std::string& name) {
  return {.name = name, .places = {{.partition = {}, .epoch = Epoch(1), .sequence = 1}}};
}
std::vector<std::string> names_of(const std::vector<KnownSplit>& splits) {
  std::vector<std::string> out;
  for (const KnownSplit& split : splits) out.push_back(split.name);
  return out;
}
using Names = std::vector<std::string>;

TEST(SplitRoster, DealsTheSameSplitsAlikeAndTakesNoneAway) {
  SplitRoster roster(2, Instant{0});
  EXPECT_EQ(roster.deal(1, {"a", "b", "c"}, Instant{1}), SplitNames{"b"});
  EXPECT_EQ(roster.deal(0, {"a", "b", "c"}, Instant{1}), (SplitNames{"a", "c"}));
  // What 0 does not see any more is free, but nobody takes what 1 has.
  EXPECT_EQ(roster.deal(0, {"c", "d"}, Instant{1}), (SplitNames{"c", "d"})) << "the first among equals";
}

TEST(SplitRoster, CountsWhatTheLogHeldAndWhatCameSince) {
  SplitRoster roster(2, Instant{0});
  EXPECT_FALSE(roster.status());
  roster.show("x", state_of(5, 50));
  roster.begin({.newest = {{"x", state_of(3, 30)}, {"y", state_of(1, 1)}}});
  roster.begin({.newest = {{"y", state_of(9, 99)}}});
  roster.show_readers(1, {"x"});
  ASSERT_TRUE(roster.status());
  EXPECT_EQ(roster.status()->in, 51U);
  EXPECT_EQ(roster.status()->splits.at(0).worker, 1U);
  EXPECT_FALSE(roster.status()->splits.at(1).worker);
  roster.show_readers(1, {});
  EXPECT_FALSE(roster.status()->splits.at(0).worker);
}

TEST(SplitRoster, WhatCameOfAForgottenSplitCountsOn) {
  SplitRoster roster(1, Instant{0});
  roster.begin({.newest = {{"x", state_of(3, 30)}, {"y", state_of(1, 1)}}});
  roster.forget("x");
  roster.forget("never seen");
  EXPECT_EQ(roster.status()->in, 31U);
  EXPECT_EQ(roster.status()->accounting.delivered, 31U);
  roster.show("x", state_of(1, 4));
  EXPECT_EQ(roster.status()->in, 35U) << "it came back, and began anew";
}

// Its new reader was told before whoever forgets it heard from the log.
TEST(SplitRoster, NoCountGoesBackWhenASplitReturnsWhileItIsForgotten) {
  SplitRoster roster(2, Instant{0});
  roster.begin({.newest = {{"x", state_of(3, 30)}}});
  (void)roster.deal(1, {"x"}, Instant{1});
  roster.show("x", {});
  EXPECT_EQ(roster.status()->in, 30U);
  roster.show("x", state_of(4, 5));
  roster.forget("x");
  EXPECT_EQ(roster.status()->in, 35U);
  EXPECT_EQ(roster.status()->splits.back().name, "x") << "somebody reads it";
}

TEST(SplitRoster, TellsWhoEndedFirstAndWhoHasNotEndedLongAgo) {
  SplitRoster roster(2, Instant{10});
  (void)roster.deal(0, {"a", "b", "c", "d"}, Instant{20});
  (void)roster.deal(0, {"b", "c", "d"}, Instant{30});
  (void)roster.deal(1, {"c"}, Instant{40});
  (void)roster.deal(0, {"a", "c"}, Instant{50});
  (void)roster.deal(1, {"c"}, Instant{60});  // "a" had come back, and was dealt to 1
  const std::vector<KnownSplit> all{known("a"), known("b"), known("c"), known("d"), known("old")};
  EXPECT_EQ(names_of(roster.ended(all, Instant{60})), (Names{"old", "b", "d", "a"}));
  EXPECT_EQ(names_of(roster.ended(all, Instant{59})), (Names{"old", "b", "d"}));
  EXPECT_EQ(names_of(roster.ended(all, Instant{10})), Names{"old"}) << "it had ended before the daemon started";
  EXPECT_EQ(names_of(roster.ended(all, Instant{9})), Names{});
}

TEST(EndedSplits, TheLongerHalfIsForgotten) {
  EXPECT_EQ(names_of(choose_forgotten({known("a"), known("b"), known("c")})), (Names{"a", "b"}));
  EXPECT_EQ(names_of(choose_forgotten({known("a")})), Names{"a"});
  EXPECT_EQ(names_of(choose_forgotten({})), Names{});
}

TEST(EndedSplits, OneWithoutAStateIsNothingToRemember) {
  KnownSplit empty = known("empty");
  empty.places.front().sequence = 0;
  EXPECT_EQ(names_of(choose_forgotten({known("a"), known("b"), empty})), (Names{"a", "empty"}));
}

}  // namespace
}  // namespace sluice::pipeline
