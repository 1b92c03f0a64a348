// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/space_gate.hpp"

#include <gtest/gtest.h>

namespace sluice::node {
namespace {

class SpaceGateTest : public ::testing::Test {
 protected:
  void set_free(std::uint64_t mebibytes) {
    room_.on_reserve(true);
    (void)room_.observe({.free = mebibytes << 20, .total = 100ULL << 30});
  }
  bool admits(std::uint64_t op, std::uint64_t commit, entry::EntryKind kind = entry::EntryKind::kMessages) {
    entry::EntryHeader header{};
    header.op = Op(op);
    header.kind = kind;
    return gate_.admits(header, Op(commit), now_);
  }

  DiskRoom room_;
  SpaceGate gate_{&room_};
  Clock::Monotonic now_{};
};

TEST_F(SpaceGateTest, ClaimsCountUntilTheNextSample) {
  set_free(100);
  EXPECT_TRUE(room_.claim(60U << 20));
  EXPECT_FALSE(room_.claim(10U << 20));
  set_free(100);
  EXPECT_TRUE(room_.claim(10U << 20));
}

TEST_F(SpaceGateTest, RejectsCommittedRecordsUntilThereIsSpace) {
  set_free(20);
  EXPECT_FALSE(admits(5, 9));
  now_ += 10 * kSpaceGatePatience;
  EXPECT_FALSE(admits(5, 9));
  EXPECT_TRUE(gate_.is_closed(Op(4)));
  set_free(100);
  EXPECT_FALSE(gate_.is_closed(Op(4)));
  EXPECT_TRUE(admits(5, 9));
}

TEST_F(SpaceGateTest, AdmitsSmallOperationsAndAnExemptEntry) {
  set_free(1);
  EXPECT_TRUE(admits(5, 4, entry::EntryKind::kPartitionOp));
  gate_.exempt(Op(6));
  EXPECT_TRUE(admits(6, 9));
  EXPECT_FALSE(admits(7, 9));
}

TEST_F(SpaceGateTest, AdmitsRecordsThatTheOtherReplicasCannotCommit) {
  set_free(20);
  EXPECT_FALSE(admits(5, 4));
  EXPECT_FALSE(gate_.is_closed(Op(4)));
  now_ += kSpaceGatePatience;
  EXPECT_TRUE(admits(5, 4));
  EXPECT_TRUE(admits(6, 4));
  EXPECT_FALSE(admits(7, 7));
}

}  // namespace
}  // namespace sluice::node
