// SPDX-License-Identifier: Apache-2.0
// Only a confirmed primary gives a final answer, and one cut link leaves every node usable.
#include "tests/simulation/node/routed_world.hpp"

#include <cstdlib>
#include <string>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "tests/simulation/storage/extent.hpp"

namespace sluice::sim {
namespace {

class RoutedRequests : public ::testing::TestWithParam<std::size_t> {
 protected:
  // Runs the scenario for each seed, or for SLUICE_SEED alone.
  template <typename Scenario>
  static RoutedWorld::Counts for_each_seed(Scenario scenario) {
    const char* const wanted = std::getenv("SLUICE_SEED");
    const std::uint64_t first = wanted != nullptr ? std::stoull(wanted) : 1;
    const std::uint64_t seeds = runs_in_full() ? 5 : 1;
    const std::uint64_t last = wanted != nullptr ? first : seeds;
    fmt::print("seeds {} to {}\n", first, last);
    RoutedWorld::Counts sum;
    for (std::uint64_t seed = first; seed <= last; ++seed) {
      RoutedWorld world(GetParam(), seed);
      world.pass(std::chrono::milliseconds(500));
      scenario(world);
      EXPECT_THAT(world.violations(), ::testing::IsEmpty()) << "seed " << seed;
      sum.acknowledged += world.counts().acknowledged;
      sum.reads += world.counts().reads;
      sum.asked_deposed += world.counts().asked_deposed;
    }
    EXPECT_GT(sum.acknowledged, 50U);
    EXPECT_GT(sum.reads, 50U);
    return sum;
  }
};

INSTANTIATE_TEST_SUITE_P(Nodes, RoutedRequests, ::testing::Values(3, 5), ::testing::PrintToStringParamName());

TEST_P(RoutedRequests, ADeposedPrimaryGivesNoFinalAnswer) {
  const RoutedWorld::Counts counts = for_each_seed([](RoutedWorld& world) {
    for (int round = 0; round < 3; ++round) {
      world.isolate();
      world.pass(std::chrono::milliseconds(500));
      world.freeze();
      world.pass(std::chrono::milliseconds(500));
    }
  });
  EXPECT_GT(counts.asked_deposed, 10U);
}

TEST_P(RoutedRequests, ARestartedNodeServesNoStaleRead) {
  for_each_seed([](RoutedWorld& world) {
    for (int round = 0; round < 3; ++round) {
      world.restart();
      world.pass(std::chrono::milliseconds(500));
    }
  });
}

TEST_P(RoutedRequests, EveryNodeServesWhileOneLinkIsCut) {
  for_each_seed([](RoutedWorld& world) {
    world.pass(std::chrono::seconds(4));  // the preferred node leads by then
    world.cut_one_link();
  });
}

TEST_P(RoutedRequests, ReadsLeaveAnIdleGroupPaused) {
  for_each_seed([](RoutedWorld& world) {
    world.pass(std::chrono::seconds(3));
    world.read_while_idle();
  });
}

}  // namespace
}  // namespace sluice::sim
