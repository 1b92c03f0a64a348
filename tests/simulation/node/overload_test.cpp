// SPDX-License-Identifier: Apache-2.0
// A cluster that is short of CPU or disk speed keeps serving. `sluice-sim --overload` runs more seeds.
#include <cstdlib>
#include <string>

#include <gmock/gmock.h>

#include "tests/simulation/node/overload_world.hpp"

namespace sluice::sim {
namespace {

void expect_to_survive(OverloadKind kind) {
  const char* const wanted = std::getenv("SLUICE_SEED");
  const std::uint64_t seed = wanted != nullptr ? std::stoull(wanted) : 1;
  EXPECT_EQ(run_overload(kind, seed), "") << "seed " << seed;
}

TEST(BusyCluster, EndsItsElectionsAfterAStall) {
  expect_to_survive(OverloadKind::kStall);
}

TEST(BusyCluster, KeepsItsPrimariesUnderTooManyWrites) {
  expect_to_survive(OverloadKind::kFlood);
}

TEST(BusyCluster, ServesWithOneSlowDisk) {
  expect_to_survive(OverloadKind::kSlowDisk);
}

TEST(BusyCluster, CallsARestartedNodeInSyncOnlyWithAllRecords) {
  expect_to_survive(OverloadKind::kRestart);
}

TEST(BusyCluster, ReplacesAKilledNodeQuicklyAfterAFalseAlarm) {
  expect_to_survive(OverloadKind::kKill);
}

TEST(BusyCluster, DoesNotRecoverWithFixedTimeouts) {
  EXPECT_THAT(run_overload(OverloadKind::kFlood, 1, /*fixed_timeouts=*/true), ::testing::StartsWith("liveness"));
}

}  // namespace
}  // namespace sluice::sim
