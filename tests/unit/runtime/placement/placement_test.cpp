// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/placement.hpp"

#include <gtest/gtest.h>

namespace sluice::placement {
namespace {

using Moves = std::map<std::string, std::size_t>;

class PlanMoves : public testing::Test {
 protected:
  std::vector<NodeState> nodes{3, NodeState{.inventory = Inventory{{"a", {}}}, .healthy = true}};
  Assignments on_first{{"a", {.owner = 0}}};
};

TEST_F(PlanMoves, SpreadsNewConnectorsAndLeavesPlacedOnes) {
  for (NodeState& node : nodes) node.inventory = Inventory{{"a", {}}, {"b", {}}, {"c", {}}};
  EXPECT_EQ(plan_moves(on_first, nodes), (Moves{{"b", 1}, {"c", 2}}));
}

TEST_F(PlanMoves, WaitsUntilASilentOwnerIsEvicted) {
  nodes[0] = {};
  EXPECT_EQ(plan_moves(on_first, nodes), Moves{});
  nodes[0].evicted = true;
  EXPECT_EQ(plan_moves(on_first, nodes), (Moves{{"a", 1}}));
}

TEST_F(PlanMoves, PrefersANodeWithTheFileThatRanLast) {
  nodes[0] = {.evicted = true};
  nodes[1].inventory->at("a").digest = "edited";
  EXPECT_EQ(plan_moves(on_first, nodes), (Moves{{"a", 2}}));
}

TEST_F(PlanMoves, MovesAPinnedConnectorOnlyWhenItsOwnerDropsIt) {
  on_first["a"].definition.pinned = true;
  nodes[0] = {.evicted = true};
  nodes[2].inventory->at("a").pinned = true;
  EXPECT_EQ(plan_moves(on_first, nodes), Moves{});
  nodes[0] = {.inventory = Inventory{}, .healthy = true};
  EXPECT_EQ(plan_moves(on_first, nodes), (Moves{{"a", 2}}));
}

}  // namespace
}  // namespace sluice::placement
