// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/rebalancer.hpp"

#include <gtest/gtest.h>

#include "runtime/placement/messages.hpp"

namespace sluice::placement {
namespace {

class Rebalancing : public testing::Test {
 protected:
  using Counts = std::vector<std::size_t>;

  // Gives node i counts[i] connectors, which every node can run.
  void place(const Counts& counts) {
    view = {};
    Inventory all;
    for (std::size_t i = 0; i < counts.size(); ++i) {
      view.names.push_back("n" + std::to_string(i));
      for (std::size_t n = 0; n < counts[i]; ++n) {
        const std::string key = view.names[i] + "_" + std::to_string(n);
        all[key] = {.settings = "same"};
        view.assignments[key] = {.definition = all[key], .owner = i, .epoch = Epoch(++epoch)};
      }
    }
    view.nodes.assign(counts.size(), {.inventory = all, .healthy = true, .reachable = true});
  }

  // Runs one round a second, and returns the number of moves.
  int run(int seconds) {
    int moves = 0;
    for (; seconds > 0; --seconds) {
      now += std::chrono::seconds(1);
      rebalancer.observe(view, now);
      const auto handover = rebalancer.next(view, now);
      if (!handover) continue;
      view.assignments.at(handover->keys.front()).owner = handover->to;
      view.assignments.at(handover->keys.front()).epoch = Epoch(++epoch);
      ++moves;
    }
    return moves;
  }

  // The node loses its connectors to the first one, and returns.
  void bounce(std::size_t node) {
    const NodeState up = std::exchange(view.nodes[node], {.evicted = true});
    for (auto& [key, assignment] : view.assignments) {
      if (assignment.owner == node) assignment.owner = 0;
    }
    run(1);
    view.nodes[node] = up;
  }

  [[nodiscard]] Counts counts() const {
    Counts out(view.nodes.size());
    for (const auto& [key, assignment] : view.assignments) ++out[*assignment.owner];
    return out;
  }

  Overview view;
  Rebalancer rebalancer{std::chrono::seconds(30)};
  Clock::Monotonic now{};
  std::uint64_t epoch = 0;
};

TEST_F(Rebalancing, EvensOutWithTheFewestMovesAfterTheDelay) {
  place({5, 4, 0});
  EXPECT_EQ(run(30), 0);
  EXPECT_EQ(run(1000), 3);
  EXPECT_EQ(counts(), (Counts{3, 3, 3}));
}

TEST_F(Rebalancing, FillsSeveralNodesAndToleratesADifferenceOfOne) {
  place({4, 3, 0, 0, 0});
  EXPECT_EQ(run(1000), 3);
  EXPECT_EQ(counts(), (Counts{2, 2, 1, 1, 1}));
}

TEST_F(Rebalancing, UnevenCountsWithoutAReturnMoveNothing) {
  place({2, 2, 2});
  run(100);
  place({4, 2, 0});
  EXPECT_EQ(run(1000), 0);
}

TEST_F(Rebalancing, WaitsLongerForANodeThatKeepsReturning) {
  place({2, 2, 2});
  bounce(2);
  EXPECT_EQ(run(40), 2);
  for (int i = 0; i < 20; ++i) {
    bounce(2);
    EXPECT_EQ(run(40), 0);
  }
  EXPECT_EQ(run(1000), 2);
  bounce(2);
  EXPECT_EQ(run(40), 2);
}

TEST_F(Rebalancing, LeavesPinnedChosenSharedAndConflictingConnectors) {
  place({5, 0, 0});
  view.assignments.at("n0_0").definition.pinned = true;
  view.assignments.at("n0_1").definition.moved_to = "n0";
  view.assignments.at("n0_2").definition.shared = true;
  view.nodes[0].inventory->at("n0_3").settings = "edited";
  view.nodes[1].inventory->erase("n0_4");
  EXPECT_EQ(run(1000), 1);
  EXPECT_EQ(view.assignments.at("n0_4").owner, 2U);
}

TEST(SameSettings, ComparesBytesOnlyWithTheFirstRelease) {
  const Definition commented{.digest = "bytes 1", .settings = "s"};
  EXPECT_TRUE(same_settings(commented, {.digest = "bytes 2", .settings = "s"}));
  EXPECT_FALSE(same_settings(commented, {.digest = "bytes 1", .settings = "t"}));
  EXPECT_TRUE(same_settings(commented, {.digest = "bytes 1"}));
  EXPECT_FALSE(same_settings(commented, {.digest = "bytes 2"}));
}

TEST(SameSettings, NeedsOneCommonKeyedDigestAndNeverStoresThem) {
  const Definition rotating{.settings = "s", .keyed_digests = {"by new", "by old"}};
  EXPECT_TRUE(same_settings(rotating, {.settings = "s", .keyed_digests = {"by old"}}));
  EXPECT_FALSE(same_settings(rotating, {.settings = "s", .keyed_digests = {"other"}}));
  EXPECT_EQ(decode_report(encode(NodeReport{{{"a", rotating}}}))->inventory.at("a"), rotating);
  EXPECT_EQ(decode_definition(encode(rotating)), Definition{.settings = "s"});
}

}  // namespace
}  // namespace sluice::placement
