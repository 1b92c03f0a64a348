// SPDX-License-Identifier: Apache-2.0
// Three and five replicas of a group, each a GroupHost over its own log, under everything that may happen to machines and links.
#include <cstdlib>
#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "tests/simulation/node/group_run.hpp"
#include "tests/simulation/storage/extent.hpp"

namespace sluice::sim {
namespace {

// SLUICE_SEED runs that one alone.
class SeveralReplicas : public ::testing::TestWithParam<GroupMode> {
 protected:
  static GroupCounts run(std::uint64_t seed) {
    const GroupRun run = run_group(GetParam(), seed);
    EXPECT_EQ(run.wrong, "") << "seed " << seed << ": " << run.counts.text();
    return run.counts;
  }
};

INSTANTIATE_TEST_SUITE_P(Group, SeveralReplicas, ::testing::ValuesIn(kGroupModes), [](const auto& mode) { return mode.param.name; });

TEST_P(SeveralReplicas, AgreeWhateverHappens) {
  const char* const wanted = std::getenv("SLUICE_SEED");
  if (wanted != nullptr) {
    fmt::print("seed {}: {}\n", wanted, run(std::stoull(wanted)).text());
    return;
  }
  const std::uint64_t seeds = runs_in_full() ? 10 : 5;
  fmt::print("seeds 1 to {}\n", seeds);
  GroupCounts sum;
  for (std::uint64_t seed = 1; seed <= seeds && !HasFailure(); ++seed) sum += run(seed);
  fmt::print("{}\n", sum.text());
  if (HasFailure()) return;
  EXPECT_GT(sum.views, seeds);
  EXPECT_GT(sum.answered, 50 * seeds);
  EXPECT_GT(sum.refused, seeds);
  EXPECT_GT(sum.undecided, 0U);
  EXPECT_GT(sum.repaired, 10 * seeds);
  EXPECT_GT(sum.truncations, 0U);
  EXPECT_GE(sum.kills, seeds / 2);
  EXPECT_GE(sum.crashes, seeds / 2);
  EXPECT_GT(sum.power_losses, 0U);
  EXPECT_EQ(sum.blackouts > 0, GetParam().synced);
  EXPECT_EQ(sum.lost_disks, seeds);
  EXPECT_EQ(sum.idle_kills, seeds);
  EXPECT_GT(sum.late_groups, seeds / 2);
  EXPECT_GT(sum.segments, 10 * seeds);
  EXPECT_GE(sum.trims, seeds);
  EXPECT_GT(sum.installs, 0U);
  EXPECT_GT(sum.damages, 6 * seeds);
  EXPECT_GT(sum.mended, 5 * seeds);
  EXPECT_GT(sum.damaged_starts, 0U);
  EXPECT_GT(sum.damaged_ends, 0U);
}

}  // namespace
}  // namespace sluice::sim
