// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/peer_table.hpp"

#include <gtest/gtest.h>

namespace sluice::node {
namespace {

class FailureDetector : public testing::Test {
 protected:
  FailureDetector() { hear(); }

  void hear() {
    table_.on_heartbeat(1, peer_);
    evaluate();
  }
  ClusterHealth evaluate() {
    Heartbeat own = own_;
    return table_.evaluate(own);
  }
  Clock::Monotonic time_until_unreachable() {
    const Clock::Monotonic begin = clock_.monotonic();
    while (evaluate().members[1].reachable) clock_.advance(kHeartbeatInterval);
    return clock_.monotonic() - begin;
  }

  ManualClock clock_;
  PeerTable table_{0, *vsr::Quorums::of(3), clock_};
  Heartbeat own_;
  Heartbeat peer_{.hears = 7, .levels = {.supported = metadata::kNewestFeatureLevel}};
};

TEST_F(FailureDetector, WaitsLongerAfterAFalseAlarmAndThenForgetsIt) {
  for (const int factor : {1, 2, 4, 8, 8}) {
    EXPECT_EQ(time_until_unreachable(), factor * kPeerTimeout);
    hear();
  }
  clock_.advance(3 * kPeerTimeoutHalfLife);
  hear();
  EXPECT_EQ(time_until_unreachable(), kPeerTimeout);
}

TEST_F(FailureDetector, WaitsLongerAfterANearMiss) {
  for (int round = 0; round < 5; ++round) {
    clock_.advance(kHeartbeatInterval);
    evaluate();
  }
  hear();
  EXPECT_EQ(time_until_unreachable(), 2 * kPeerTimeout);
}

TEST_F(FailureDetector, WaitsLongerForABusyPeer) {
  peer_.slowdown = 4;
  hear();
  EXPECT_EQ(time_until_unreachable(), 4 * kPeerTimeout);
}

TEST_F(FailureDetector, TakesAClosedConnectionForARealFailure) {
  table_.on_link_change(1);
  EXPECT_FALSE(evaluate().members[1].reachable);
  hear();
  EXPECT_EQ(time_until_unreachable(), kPeerTimeout);
}

TEST_F(FailureDetector, DoesNotBlameAPeerForItsOwnPause) {
  clock_.advance(10 * kPeerTimeout);
  EXPECT_TRUE(evaluate().members[1].reachable);
}

TEST_F(FailureDetector, TakesAnyTrafficForAHeartbeat) {
  for (int round = 0; round < 20; ++round) {
    clock_.advance(kHeartbeatInterval);
    table_.on_traffic(1);
    EXPECT_TRUE(evaluate().members[1].reachable);
  }
}

TEST_F(FailureDetector, LeavesOneSlowNodeOutOfTheQuorumsSlowdown) {
  table_.on_heartbeat(2, {.hears = 7, .levels = peer_.levels, .slowdown = 255});
  evaluate();
  EXPECT_EQ(table_.slowdown().highest, kSlowdownMax);
  EXPECT_EQ(table_.slowdown().of_quorum, 1U);
}

TEST_F(FailureDetector, KeepsHeartbeatsWithinTheTimeoutOfAnEarlierRelease) {
  own_.slowdown = kSlowdownMax;
  table_.on_heartbeat(2, {.hears = 7});
  evaluate();
  EXPECT_LT(vsr::Timing{}.heartbeat * table_.slowdown().highest, vsr::Timing{}.election);
}

TEST_F(FailureDetector, CallsANodeInSyncOnceItHasOpenedEveryPartition) {
  own_.in_sync = true;
  peer_.replicas = 5;
  hear();
  EXPECT_FALSE(evaluate().members[0].in_sync);
  own_.replicas = 5;
  EXPECT_TRUE(evaluate().members[0].in_sync);
  peer_.replicas = 6;  // a new topic
  hear();
  EXPECT_TRUE(evaluate().members[0].in_sync);
}

TEST(HeartbeatFrame, OfAnEarlierReleaseIsInSyncIfItIsCaughtUp) {
  ByteVector frame = encode_frame(Heartbeat{.caught_up = true, .slowdown = 4, .in_sync = false});
  EXPECT_FALSE(decode_heartbeat(frame)->in_sync);
  frame.resize(24);  // the size in release 0.3
  EXPECT_TRUE(decode_heartbeat(frame)->in_sync);
  EXPECT_EQ(decode_heartbeat(frame)->slowdown, 1);
}

TEST(ElectionSlots, PassesAFreeSlotToTheFirstWaiterThatStillNeedsIt) {
  ElectionSlots slots(1);
  EXPECT_TRUE(slots.try_take());
  int offers = 0;
  for (int waiter = 0; waiter < 3; ++waiter) slots.wait([&] { return ++offers == 2; });
  slots.release();
  EXPECT_EQ(offers, 2);
  EXPECT_FALSE(slots.try_take());
  slots.release();
  EXPECT_TRUE(slots.try_take());
}

}  // namespace
}  // namespace sluice::node
