// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/admin/group_lag.hpp"
#include "tests/unit/runtime/kafka_groups/group_bench.hpp"

namespace sluice::kafka_api {
namespace {

using enum GroupError;

class Groups : public testing::Test, public GroupBench {
 protected:
  Slot<JoinResult> join(JoinCall call = join_call()) { return start(&GroupTable::join, std::move(call)); }
  static MemberCall from(const JoinResult& member, std::optional<std::string> instance_id = {}) {
    return {{"g"}, {member.member_id, std::move(instance_id)}, member.generation};
  }
  GroupError heartbeat(const JoinResult& member, std::optional<std::string> instance_id = {}) {
    return run(&GroupTable::heartbeat, from(member, std::move(instance_id))).error;
  }
  // As a leader, it assigns each member its own id.
  Slot<SyncResult> sync(const JoinResult& member) {
    SyncCall call{.from = from(member)};
    for (const JoinResult::Member& each : member.members) call.assignments[each.identity.member_id] = each.identity.member_id;
    return start(&GroupTable::sync, std::move(call));
  }
  // A stable group. The leader comes first.
  std::vector<JoinResult> form(const std::vector<JoinCall>& calls) {
    std::vector<Slot<JoinResult>> slots(calls.size());
    std::ranges::transform(calls, slots.begin(), [this](const JoinCall& call) { return join(call); });
    pass(limits.initial_delay);
    std::vector<JoinResult> members;
    for (const auto& slot : slots) members.insert(slot->value().members.empty() ? members.end() : members.begin(), slot->value());
    for (const JoinResult& member : members) EXPECT_EQ(sync(member)->value().assignment, member.member_id);
    return members;
  }
  GroupError commit(std::int64_t offset, MemberCall caller = {{"g"}}, OffsetKey key = orders(), Offset first_offset = {}) {
    CommitCall call{std::move(caller), {{std::move(key), {.incarnation = Incarnation(5), .offset = offset}, first_offset}}};
    const GroupBatchStatus result = run(&GroupTable::commit, std::move(call));
    return result.error != kNone ? result.error : result.items.at(0);
  }
  GroupOffsets offsets() { return run(&GroupTable::fetch_offsets, {"g"}).group.offsets; }
  GroupMembership membership() { return run(&GroupTable::describe, {"g"}).group.membership; }
};

TEST_F(Groups, ConsumersThatStartTogetherNeedOneRebalance) {
  const auto first = join();
  pass(200ms);
  const auto second = join();
  pass(200ms);
  EXPECT_FALSE(*first);
  pass(100ms);
  EXPECT_EQ(first->value().generation, 1);
  EXPECT_EQ(second->value().generation, 1);
  EXPECT_EQ(first->value().members.size() + second->value().members.size(), 2U);
}

TEST_F(Groups, AnOfferedMemberIdWorksOnceAndNeverDelaysARebalance) {
  JoinCall call = join_call();
  call.requires_member_id = true;
  const JoinResult abandoned = join(call)->value();
  const JoinResult offer = join(call)->value();
  EXPECT_EQ(offer.error, kMemberIdRequired);
  const JoinResult member = form({join_call(offer.member_id)}).at(0);
  EXPECT_EQ(member.member_id, offer.member_id);
  pass(9s);
  EXPECT_EQ(heartbeat(member), kNone);
  pass(1s);
  EXPECT_EQ(join(join_call(abandoned.member_id))->value().error, kUnknownMemberId);
}

TEST_F(Groups, MembersVoteAmongTheProtocolsThatAllSupport) {
  const auto offering = [](std::vector<GroupProtocol> protocols, const char* type = "connect") {
    JoinCall call = join_call();
    call.protocol_type = type;
    call.member.protocols = std::move(protocols);
    return call;
  };
  const auto members =
      form({offering({{"only", ""}, {"b", "1"}, {"a", ""}}), offering({{"b", "1"}, {"a", ""}}), offering({{"a", ""}, {"b", "1"}})});
  EXPECT_EQ(members[0].protocol, "b");
  for (const JoinResult::Member& member : members[0].members) EXPECT_EQ(member.metadata, "1");
  EXPECT_EQ(join(offering({{"only", ""}}))->value().error, kInconsistentProtocol);
  EXPECT_EQ(join(offering({{"b", ""}}, "consumer"))->value().error, kInconsistentProtocol);
  EXPECT_EQ(join(offering({}))->value().error, kInconsistentProtocol);
  EXPECT_EQ(heartbeat(members[0]), kNone);
}

TEST_F(Groups, AFollowerRebalancesOnlyWithNewMetadata) {
  const auto members = form({join_call(), join_call()});
  JoinCall again = join_call(members[1].member_id);
  EXPECT_EQ(join(again)->value().generation, 1);
  again.member.protocols[0].metadata += "owned partitions";  // the second round of a cooperative rebalance
  const auto follower = join(again);
  EXPECT_EQ(heartbeat(members[0]), kRebalanceInProgress);
  EXPECT_EQ(commit(7, from(members[0])), kNone);
  const JoinResult leader = join(join_call(members[0].member_id))->value();
  EXPECT_EQ(follower->value().generation, 2);
  EXPECT_EQ(commit(8, from(leader)), kRebalanceInProgress);
  EXPECT_EQ(commit(8, from(members[0])), kIllegalGeneration);
  const auto waiting = sync(follower->value());
  EXPECT_FALSE(*waiting);
  sync(leader);
  EXPECT_EQ(waiting->value().assignment, members[1].member_id);
}

TEST_F(Groups, AMemberThatHeartbeatsButDoesNotRejoinIsRemovedAtTheRebalanceTimeout) {
  const JoinResult stuck = form({join_call()}).at(0);
  const auto newcomer = join();
  for (int i = 0; i < 6; ++i) {
    EXPECT_EQ(heartbeat(stuck), kRebalanceInProgress);
    pass(5s);
  }
  EXPECT_EQ(newcomer->value().members.size(), 1U);
  EXPECT_EQ(commit(1, from(stuck)), kUnknownMemberId);
}

TEST_F(Groups, ALeaderThatHeartbeatsButDoesNotSyncIsRemoved) {
  const auto first = join();
  const auto second = join();
  pass(300ms);
  const bool first_leads = !first->value().members.empty();
  const auto waiting = sync((first_leads ? second : first)->value());
  for (int i = 0; i < 6; ++i) {
    EXPECT_EQ(heartbeat((first_leads ? first : second)->value()), kNone);
    pass(5s);
  }
  EXPECT_EQ(waiting->value().error, kRebalanceInProgress);
  EXPECT_EQ(membership().members.size(), 1U);
}

TEST_F(Groups, AGroupWhoseMembersVanishDuringARebalanceBecomesEmpty) {
  const JoinResult member = form({join_call("", "a"), join_call()}).at(0);
  const auto superseded = join(join_call(member.member_id));
  join(join_call(member.member_id));
  EXPECT_EQ(superseded->value().error, kRebalanceInProgress);
  pass(10s);
  pass(10s);
  EXPECT_EQ(membership().state, GroupState::kEmpty);
}

TEST_F(Groups, ABatchLeavesByMemberOrInstanceId) {
  form({join_call("", "a"), join_call("", "b")});
  const LeaveCall call{{"g"}, {{"", "a"}, {"wrong", "b"}, {"nobody", {}}, {"", "c"}, {"", {}}}};
  EXPECT_THAT(run(&GroupTable::leave, call).items,
              testing::ElementsAre(kNone, kFencedInstanceId, kUnknownMemberId, kUnknownMemberId, kUnknownMemberId));
  EXPECT_EQ(membership().state, GroupState::kPreparingRebalance);
}

TEST_F(Groups, ARestartedStaticMemberKeepsItsAssignmentAndFencesTheOldOneAcrossAFailover) {
  const JoinResult old = form({join_call("", "a")}).at(0);
  JoinCall restart = join_call("", "a");
  restart.member.protocols[0].metadata += "other user data";
  const JoinResult restarted = join(restart)->value();
  EXPECT_EQ(restarted.generation, old.generation);
  EXPECT_NE(restarted.leader, restarted.member_id);
  fail_over();
  EXPECT_EQ(sync(restarted)->value().assignment, old.member_id);
  EXPECT_EQ(heartbeat(restarted, "a"), kNone);
  EXPECT_EQ(heartbeat(old, "a"), kFencedInstanceId);
  EXPECT_EQ(commit(1, from(old, "a")), kFencedInstanceId);

  restart.can_skip_assignment = true;
  const JoinResult leader = join(restart)->value();
  EXPECT_EQ(leader.leader, leader.member_id);
  EXPECT_TRUE(leader.skip_assignment);
}

TEST_F(Groups, AStaticMemberThatRestartsWithOtherTopicsRebalances) {
  form({join_call("", "a")});
  JoinCall restart = join_call("", "a");
  restart.member.protocols[0].metadata = subscription_to("shop.refunds");
  EXPECT_EQ(join(restart)->value().generation, 2);
}

TEST_F(Groups, ARestartedStaticMemberBringsItsNewTimeouts) {
  form({join_call("", "a")});
  JoinCall restart = join_call("", "a");
  restart.member.session_timeout = 60s;
  restart.member.rebalance_timeout = 50s;
  join(restart);
  const auto newcomer = join();
  pass(49s);
  EXPECT_FALSE(*newcomer);
  pass(1s);
  EXPECT_EQ(newcomer->value().members.size(), 2U);
}

TEST_F(Groups, ADuplicateStaticMemberFencesAWaitingJoin) {
  const auto first = join(join_call("", "a"));
  const auto second = join(join_call("", "a"));
  EXPECT_EQ(first->value().error, kFencedInstanceId);
  pass(300ms);
  EXPECT_EQ(second->value().members.size(), 1U);
}

TEST_F(Groups, AStaticMemberThatRestartsBeforeTheAssignmentRebalances) {
  const auto leader = join(join_call("", "a"));
  join(join_call("", "b"));
  pass(300ms);
  const auto restarted = join(join_call("", "b"));
  EXPECT_EQ(sync(leader->value())->value().error, kRebalanceInProgress);
  sync(join(join_call(leader->value().member_id, "a"))->value());
  EXPECT_EQ(sync(restarted->value())->value().assignment, restarted->value().member_id);
}

TEST_F(Groups, MembersSurviveAFailoverAndGetAFullSession) {
  const auto members = form({join_call(), join_call()});
  pass(9s);
  fail_over();
  pass(9s);
  EXPECT_EQ(commit(3, from(members[0])), kNone);
  pass(1s);
  EXPECT_EQ(heartbeat(members[0]), kRebalanceInProgress);
  EXPECT_EQ(heartbeat(members[1]), kUnknownMemberId);
}

TEST_F(Groups, ASimpleConsumerCommitsInAnyDirectionUnlessTheGroupHasMembers) {
  EXPECT_EQ(commit(1, {{"g"}, {"m"}, 4}), kIllegalGeneration);
  EXPECT_EQ(commit(9), kNone);
  const CommittedOffset back{.incarnation = Incarnation(5), .offset = 2, .leader_epoch = 3, .metadata = "note", .committed_at = now.wall};
  const CommitCall call{{{"g"}}, {{orders(), back}, {orders(1), {.metadata = std::string(4097, 'x')}}}};
  EXPECT_THAT(run(&GroupTable::commit, call).items, testing::ElementsAre(kNone, kOffsetMetadataTooLarge));
  fail_over();
  EXPECT_EQ(offsets(), (GroupOffsets{{orders(), back}}));
  form({join_call()});
  EXPECT_EQ(commit(1), kUnknownMemberId);
}

TEST_F(Groups, FetchingOffsetsWritesARecordAndFailsWithIt) {
  std::optional<DescribeResult> fetched;
  table->fetch_offsets({"g"}, [&](DescribeResult result) { fetched = std::move(result); });
  EXPECT_TRUE(table->has_records());
  fail_over();
  EXPECT_EQ(fetched.value().error, kNotCoordinator);
}

TEST_F(Groups, ADeletedGroupLeavesNoRecord) {
  const JoinResult member = form({join_call()}).at(0);
  commit(1, from(member));
  commit(1, from(member), {{"shop", "refunds"}, 0});
  EXPECT_EQ(run(&GroupTable::delete_group, {"g"}).error, kNonEmptyGroup);
  EXPECT_THAT(run(&GroupTable::delete_offsets, {{"g"}, {orders(), {{"shop", "refunds"}, 0}}}).items,
              testing::ElementsAre(kGroupSubscribedToTopic, kNone));
  run(&GroupTable::leave, {{"g"}, {{member.member_id}}});
  EXPECT_EQ(run(&GroupTable::delete_group, {"g"}).error, kNone);
  EXPECT_TRUE(log.empty());
  EXPECT_EQ(run(&GroupTable::delete_group, {"g"}).error, kGroupIdNotFound);
}

TEST_F(Groups, OffsetsExpireOnlyAfterTheGroupHasBeenEmptyForTheRetention) {
  const JoinResult member = form({join_call()}).at(0);
  commit(1, from(member));
  now.wall = now.wall + 2 * limits.offsets_retention.count() * 1000;
  EXPECT_TRUE(table->expire_groups(now.wall).empty());
  join(join_call(member.member_id));
  EXPECT_EQ(membership().state, GroupState::kCompletingRebalance);
  EXPECT_TRUE(table->expire_groups(now.wall).empty());
  pass(10s);
  fail_over();
  pass(limits.offsets_retention - 1ms);
  EXPECT_TRUE(table->expire_groups(now.wall).empty());
  pass(1ms);
  EXPECT_THAT(table->expire_groups(now.wall), testing::ElementsAre("g"));
  flush();
  EXPECT_TRUE(log.empty());
}

TEST_F(Groups, AStaleCatalogDeletesNoOffsets) {
  commit(1);
  table->drop_deleted_topics({{{"shop", "older"}, Incarnation(4)}});
  table->drop_deleted_topics({{orders().topic, Incarnation(4)}});
  table->drop_deleted_topics({{orders().topic, Incarnation(5)}, {{"shop", "newer"}, Incarnation(6)}});
  EXPECT_EQ(offsets().size(), 1U);
  table->drop_deleted_topics({{orders().topic, Incarnation(6)}});
  EXPECT_TRUE(offsets().empty());
}

TEST_F(Groups, AGroupWithoutMembersAndOffsetsStaysEmptyUntilItExpires) {
  commit(1);
  run(&GroupTable::delete_offsets, {{"g"}, {orders()}});
  pass(limits.unused_retention - 1ms);
  table->expire_groups(now.wall);
  EXPECT_EQ(membership().state, GroupState::kEmpty);
  pass(1ms);
  table->expire_groups(now.wall);
  EXPECT_EQ(membership().state, GroupState::kDead);
  EXPECT_TRUE(log.empty());
}

TEST_F(Groups, TheLimitOfAnOffsetsMetadataCountsCharacters) {
  std::string text;
  for (int i = 0; i < 4096; ++i) text += "é";
  const CommitCall call{{{"g"}}, {{orders(), {.metadata = text}}, {orders(1), {.metadata = text + "x"}}}};
  EXPECT_THAT(run(&GroupTable::commit, call).items, testing::ElementsAre(kNone, kOffsetMetadataTooLarge));
}

TEST_F(Groups, TheFirstMemberLeadsAndKeepsItsAssignmentUntilTheNextOne) {
  const auto members = form({join_call("", "b"), join_call("", "a")});
  EXPECT_THAT(members[0].member_id, testing::StartsWith("b-"));
  join(join_call(members[0].member_id, "b"));
  join(join_call(members[1].member_id, "a"));
  EXPECT_EQ(membership().state, GroupState::kCompletingRebalance);
  EXPECT_EQ(membership().members.at(members[0].member_id).assignment, members[0].member_id);
}

TEST_F(Groups, AnOnlyMemberCannotChangeToUnrelatedProtocols) {
  JoinCall again = join_call(form({join_call()}).at(0).member_id);
  again.member.protocols[0].name = "sticky";
  EXPECT_EQ(join(again)->value().error, kInconsistentProtocol);
}

TEST_F(Groups, RecordsThatExpiredStayCountedAfterTheGroupMovesOn) {
  TopicsByName topics{
      {orders().topic, {.incarnation = Incarnation(5), .partitions = {{.first_offset = Offset(30), .next_offset = Offset(50)}}}}};
  const auto expect_lag = [&](std::optional<std::uint64_t> records, std::uint64_t expired) {
    const GroupSnapshot group = replay().at("g");
    const PartitionLag lag = partition_lags(group, topics).at(orders());
    EXPECT_EQ(lag.records(), records);
    EXPECT_EQ(lag.expired(), expired);
  };
  commit(10);
  expect_lag(20, 20);
  commit(15, {{"g"}}, orders(), Offset(30));
  expect_lag(20, 20);
  commit(45, {{"g"}}, orders(), Offset(30));
  expect_lag(5, 20);
  topics.at(orders().topic).partitions[0].refused = Error(sluice::Errc::kIo, "offline");
  expect_lag(std::nullopt, 20);
}

TEST_F(Groups, ALimitedKeyReachesOnlyGroupsWithinItsStreams) {
  const StreamScope shop{.all = false, .streams = {"shop"}};
  const StreamScope logs{.all = false, .streams = {"logs"}};
  const JoinResult member = form({join_call()}).at(0);
  const auto expect_hidden = [&] {
    JoinCall intruder = join_call();
    intruder.caller.scope = logs;
    EXPECT_EQ(join(intruder)->value().error, kGroupAuthorizationFailed);
    EXPECT_EQ(run(&GroupTable::leave, {{"g", logs}, {{member.member_id}}}).error, kGroupAuthorizationFailed);
    EXPECT_EQ(commit(1, {{"g", logs}}, {{"logs", "lines"}, 0}), kGroupAuthorizationFailed);
    EXPECT_EQ(run(&GroupTable::fetch_offsets, {"g", logs}).error, kGroupAuthorizationFailed);
    EXPECT_EQ(run(&GroupTable::describe, {"g", logs}).error, kGroupAuthorizationFailed);
    EXPECT_EQ(run(&GroupTable::delete_group, {"g", logs}).error, kGroupAuthorizationFailed);
    EXPECT_TRUE(run(&GroupTable::list, {logs}).groups.empty());
    EXPECT_EQ(run(&GroupTable::list, {shop}).groups.size(), 1U);
  };
  expect_hidden();
  commit(1, from(member));
  pass(10s);
  fail_over();
  expect_hidden();
  EXPECT_EQ(commit(1, {{"g", shop}}, {{"logs", "lines"}, 0}), kTopicAuthorizationFailed);

  JoinCall worker = join_call();
  worker.protocol_type = "connect";  // it may read any stream
  form({worker});
  EXPECT_EQ(run(&GroupTable::describe, {"g", shop}).error, kGroupAuthorizationFailed);
}

TEST_F(Groups, LimitsRefuseOnlyWhatExceedsThem) {
  limits.groups = limits.members = 1;
  limits.total_bytes = 1000;
  fail_over();
  JoinCall call = join_call();
  call.member.session_timeout = 999ms;
  EXPECT_EQ(join(call)->value().error, kInvalidSessionTimeout);
  for (const std::string& id : {std::string(), std::string(1025, 'g'), std::string("\xff")}) EXPECT_EQ(commit(1, {{id}}), kInvalidGroupId);
  const JoinResult member = form({join_call()}).at(0);
  EXPECT_EQ(join()->value().error, kGroupMaxSizeReached);
  EXPECT_EQ(commit(1, {{"other"}}), kInvalidCommitOffsetSize);
  EXPECT_EQ(commit(1, from(member)), kNone);
  EXPECT_EQ(commit(1, from(member), orders(1)), kInvalidCommitOffsetSize);
  EXPECT_EQ(commit(2, from(member)), kNone);
  pass(10s);
  EXPECT_EQ(commit(1, {{"g"}}, orders(1)), kNone);
}

TEST(GroupRecords, MatchTheDocumentedExampleAndRejectDamage) {
  const CommittedOffset value{Incarnation(5), 42, 3, "", TimestampUs(1), 0};
  const GroupRecord record = offset_record("g", {{"s", "t"}, 2}, &value);
  const auto hex = [](Bytes bytes) {
    std::string text;
    for (const std::byte byte : bytes) text += fmt::format("{:02x}", std::to_integer<int>(byte));
    return text;
  };
  EXPECT_EQ(hex(record.key), "0201000000670100000073010000007402000000");
  EXPECT_EQ(hex(*record.value), "0105000000000000002a00000000000000030000000000000001000000000000000000000000000000");

  const GroupMembership stable{GroupState::kStable, 3, "consumer", "range", "m", {}, {{"m", join_call("", "a").member}}};
  for (GroupRecord each : {record, membership_record("g", &stable)}) {
    GroupSnapshots groups;
    const Bytes whole(*each.value);
    for (std::size_t size = 0; size < whole.size(); ++size) EXPECT_FALSE(replay_group_record(each.key, whole.first(size), groups));
    each.value->front() = std::byte{2};
    EXPECT_THAT(replay_group_record(each.key, whole, groups).error().message(), testing::HasSubstr("version 2"));
    EXPECT_TRUE(groups.empty());
  }
}

}  // namespace
}  // namespace sluice::kafka_api
