// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/forwarder.hpp"

#include <gtest/gtest.h>

#include "core/node/errc.hpp"
#include "core/partition/errc.hpp"

namespace sluice::node {
namespace {

class ForwarderTest : public testing::Test {
 protected:
  ForwarderTest() {
    peers.health.has_quorum = true;
    for (PeerHealth& member : peers.health.members) member.reachable = true;
  }
  void submit(RequestKind kind, bool await_local = false, std::optional<partition::RequestId> number = std::nullopt) {
    forwarder.submit({.kind = kind, .number = number}, await_local,
                     [this](const Result<Committed>& result) { results.emplace_back(result ? "ok" : result.error().code()); });
    pass(std::chrono::seconds(0));
  }
  void submit_numbered(std::uint64_t client, std::uint64_t number) {
    submit(RequestKind::kAppend, false, partition::RequestId{{client, 0}, RequestNumber(number)});
  }
  // The reply takes its real way, through the codec.
  void reply(std::size_t to, Result<Committed> result = Committed{.entry = {Op(5), {}, {}}}) {
    forwarder.on_reply(*decode_reply(encode_frame(PrimaryReply{{}, sent.at(to).attempt, std::move(result)})));
    pass(std::chrono::milliseconds(20));
  }
  void pass(std::chrono::milliseconds time) {
    clock.advance(time);
    forwarder.advance(view, applied);
  }

  ManualClock clock;
  storage::IoThreads threads{1};
  Shard shard{0, threads};
  ShardPeers peers{shard, clock, 0, {"n1", "n2", "n3"}, {}};
  View view{1};
  Op applied;
  std::vector<PrimaryRequest> sent;
  using Results = std::vector<std::string>;
  Results results;
  Forwarder forwarder{"s/t/0", peers, [this](bus::PeerIndex, const PrimaryRequest& request) {
                        sent.push_back(request);
                        return true;
                      }};
};

TEST_F(ForwarderTest, RepeatsAnAppendUnderTheSameNumberAfterAFailover) {
  submit(RequestKind::kAppend);
  submit(RequestKind::kAppend);
  view = View(2);
  reply(0, fail(Errc::kUndecided, ""));
  ASSERT_EQ(sent.size(), 2U);
  EXPECT_EQ(sent[1].view, View(2));
  EXPECT_EQ(sent[1].number->client, sent[0].number->client);
  EXPECT_EQ(sent[1].number->number, RequestNumber(1));
  reply(1);
  EXPECT_EQ(results, Results{"ok"});
  EXPECT_EQ(sent.at(2).number->number, RequestNumber(2));
}

TEST_F(ForwarderTest, RepeatsARequestThatOvertookItsPredecessor) {
  for (const auto refusal : {partition::Errc::kProducerUnknown, partition::Errc::kOutOfSequence}) {
    sent.clear();
    results.clear();
    submit_numbered(7, 1);
    submit_numbered(7, 2);
    reply(0, fail(Errc::kNotPrimary, ""));
    reply(1, fail(refusal, ""));
    ASSERT_EQ(sent.size(), 4U);
    EXPECT_EQ(sent[2].number->number, RequestNumber(1));
    EXPECT_EQ(sent[3].number->number, RequestNumber(2));
    reply(2);
    reply(3);
    EXPECT_EQ(results, (Results{"ok", "ok"}));
  }
}

TEST_F(ForwarderTest, RepeatsARequestWhoseRefusalArrivesAfterItsPredecessorSucceeded) {
  submit_numbered(7, 4);
  submit_numbered(7, 5);
  reply(0, fail(Errc::kNotPrimary, ""));
  reply(2);
  reply(1, fail(partition::Errc::kOutOfSequence, ""));
  reply(3);
  EXPECT_EQ(results, (Results{"ok", "ok"}));
}

TEST_F(ForwarderTest, ABarrierOutlastsOnlyAShortLossOfQuorum) {
  ClusterHealth lost = peers.health;
  lost.has_quorum = false;
  clock.advance(std::chrono::minutes(1));
  peers.set_health(lost);
  submit(RequestKind::kBarrier, true);
  EXPECT_EQ(results, Results{});
  pass(kQuorumGrace);
  submit(RequestKind::kBarrier, true);
  EXPECT_EQ(results, Results(2, "node.no_quorum"));
}

TEST_F(ForwarderTest, ReportsAGapInAClientsOwnNumbers) {
  submit_numbered(7, 1);
  submit_numbered(8, 2);
  submit_numbered(7, 3);
  reply(2, fail(partition::Errc::kOutOfSequence, ""));
  EXPECT_EQ(results, Results{"partition.out_of_sequence"});
}

TEST_F(ForwarderTest, StopsRepeatingARequestWhosePredecessorFailed) {
  submit_numbered(7, 4);
  submit_numbered(7, 5);
  reply(1, fail(partition::Errc::kOutOfSequence, ""));
  reply(0, fail(partition::Errc::kOutOfSequence, ""));
  reply(2, fail(partition::Errc::kOutOfSequence, ""));
  EXPECT_EQ(results, Results(2, "partition.out_of_sequence"));
  EXPECT_TRUE(forwarder.empty());
}

TEST_F(ForwarderTest, DoesNotRepeatARequestWithoutANumber) {
  submit(RequestKind::kPurge);
  ++peers.health.members[1].link;
  pass(std::chrono::seconds(1));
  EXPECT_EQ(sent.size(), 1U);
  EXPECT_EQ(results, Results{"node.undecided"});
}

TEST_F(ForwarderTest, ReportsNoQuorumOnlyForAWriteThatNeverLeft) {
  submit(RequestKind::kAppend);
  peers.health.has_quorum = false;
  submit(RequestKind::kAppend);
  pass(kWriteDeadline);
  EXPECT_EQ(results, (Results{"node.undecided", "node.no_quorum"}));
  peers.health.has_quorum = true;
  submit(RequestKind::kAppend);
  EXPECT_NE(sent.at(1).number->client, sent[0].number->client);
}

TEST_F(ForwarderTest, ReplacesAnEvictedSessionOnlyIfNoAttemptMayBeStored) {
  submit(RequestKind::kAppend);
  reply(0, fail(partition::Errc::kProducerUnknown, ""));
  EXPECT_NE(sent.at(1).number->client, sent[0].number->client);
  reply(1, fail(Errc::kUndecided, ""));
  reply(2, fail(partition::Errc::kProducerUnknown, ""));
  EXPECT_EQ(results, Results{"node.undecided"});
}

TEST_F(ForwarderTest, WaitsForALaggingLocalReplica) {
  submit(RequestKind::kOperation, true);
  submit(RequestKind::kBarrier, true);
  reply(0);
  reply(1);
  pass(kBarrierDeadline);
  EXPECT_EQ(results, Results{"node.replica_behind"});
  applied = Op(5);
  pass(std::chrono::seconds(0));
  EXPECT_EQ(results, (Results{"node.replica_behind", "ok"}));
}

}  // namespace
}  // namespace sluice::node
