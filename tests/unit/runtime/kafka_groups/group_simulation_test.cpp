// SPDX-License-Identifier: Apache-2.0
// Consumers that crash, leave and lose responses, against a coordinator that fails over in the middle of its writes.
#include <cstdlib>

#include "tests/unit/runtime/kafka_groups/group_bench.hpp"

namespace sluice::kafka_api {
namespace {

class GroupSimulation {
 public:
  explicit GroupSimulation(std::uint64_t seed) : random_(seed), consumers_(2 + random_.below(4)) {
    bench_.random = SeededRandom(seed + 1);
    for (std::size_t i = 0; i < consumers_.size(); ++i) {
      if (one_in(2)) consumers_[i].instance_id = fmt::format("instance-{}", i);
    }
  }

  void run() {
    for (int i = 0; i < 600; ++i) step();
    faults_ = false;
    for (int i = 0; i < 300; ++i) step();
    const GroupSnapshot group = bench_.run(&GroupTable::describe, {"g"}).group;
    ASSERT_EQ(group.membership.state, GroupState::kStable);
    EXPECT_EQ(group.membership.members.size(), consumers_.size());
    std::string assigned;
    for (const Consumer& consumer : consumers_) assigned += consumer.partitions;
    std::ranges::sort(assigned);
    EXPECT_EQ(assigned, kPartitions);
    EXPECT_EQ(bench_.replay().at("g").membership, group.membership);
    EXPECT_EQ(bench_.replay().at("g").offsets, group.offsets);
    EXPECT_EQ(unanswered_, 0);
  }

 private:
  static constexpr std::string_view kPartitions = "012345";
  enum class Phase : std::uint8_t { kJoin, kSync, kConsume };
  struct Consumer {
    std::optional<std::string> instance_id{};
    Phase phase = Phase::kJoin;
    JoinResult joined{};
    std::string partitions{};
    std::uint64_t awaited = 0;  // the request whose response it waits for
    Clock::Monotonic paused_until{};
  };
  struct Acknowledged {
    std::int64_t offset = -1;
    std::int32_t generation = 0;
  };

  bool one_in(std::uint64_t n) { return random_.below(n) == 0; }
  bool fault(std::uint64_t n) { return faults_ && one_in(n); }

  void step() {
    bench_.advance(std::chrono::milliseconds(100 + random_.below(400)));
    for (Consumer& consumer : consumers_) {
      if (fault(150)) consumer = {.instance_id = consumer.instance_id};  // a restart
      if (fault(150)) consumer.paused_until = bench_.now.monotonic + std::chrono::seconds(random_.below(20));
      if (fault(60)) consumer.awaited = 0;  // a lost connection
      if (consumer.awaited == 0 && consumer.paused_until <= bench_.now.monotonic) act(consumer);
    }
    if (one_in(10)) fetch();
    if (fault(25)) return fail_over();
    if (!fault(4)) bench_.flush();
  }

  void fail_over() {
    GroupTable::Output output = bench_.table->take_output();
    output.records.resize(random_.below(output.records.size() + 1));
    for (const GroupRecord& record : output.records) bench_.store(record);
    output.replies.deliver(GroupError::kNotCoordinator);
    bench_.fail_over();
  }

  // Calls `use` with a successful result, unless the consumer has stopped waiting for it.
  template <typename T, typename Use>
  GroupReply<T> expect(Consumer& consumer, const Use& use) {
    ++unanswered_;
    return [this, &consumer, use, request = consumer.awaited = ++requests_](const T& result) {
      --unanswered_;
      if (consumer.awaited != request) return;
      consumer.awaited = 0;
      if (result.error == GroupError::kNone) return use(result);
      if constexpr (std::same_as<T, JoinResult>) {
        if (result.error == GroupError::kMemberIdRequired) consumer.joined.member_id = result.member_id;
      }
      recover(consumer, result.error);
    };
  }

  static void recover(Consumer& consumer, GroupError error) {
    using enum GroupError;
    EXPECT_THAT(error, testing::AnyOf(kNotCoordinator, kMemberIdRequired, kUnknownMemberId, kIllegalGeneration, kRebalanceInProgress));
    if (error == kUnknownMemberId) consumer.joined = {};
    if (error != kNotCoordinator) consumer.phase = Phase::kJoin;
  }

  void act(Consumer& consumer) {
    const MemberCall from{{"g"}, {consumer.joined.member_id, consumer.instance_id}, consumer.joined.generation};
    if (consumer.phase == Phase::kJoin) return join(consumer);
    if (consumer.phase == Phase::kSync) return sync(consumer, from);
    if (fault(200)) {
      bench_.table->leave({{"g"}, {from.identity}}, [](const GroupBatchStatus&) {});
      consumer = {.instance_id = consumer.instance_id};
    } else if (consumer.partitions.empty() || one_in(2)) {
      bench_.table->heartbeat(from, expect<GroupStatus>(consumer, [](const GroupStatus&) {}));
    } else {
      commit(consumer, from);
    }
  }

  void join(Consumer& consumer) {
    JoinCall call = join_call(consumer.joined.member_id, consumer.instance_id);
    call.requires_member_id = one_in(2);
    call.can_skip_assignment = one_in(2);
    bench_.table->join(std::move(call), expect<JoinResult>(consumer, [&consumer](const JoinResult& result) {
                         consumer.joined = result;
                         consumer.phase = Phase::kSync;
                       }));
  }

  void sync(Consumer& consumer, const MemberCall& from) {
    SyncCall call{.from = from};
    if (const auto& members = consumer.joined.members; !members.empty() && !consumer.joined.skip_assignment) {
      for (const char partition : kPartitions) call.assignments[members[random_.below(members.size())].identity.member_id] += partition;
    }
    bench_.table->sync(std::move(call), expect<SyncResult>(consumer, [this, &consumer](const SyncResult& result) {
                         consumer.partitions = result.assignment;
                         consumer.phase = Phase::kConsume;
                         const std::string name = consumer.instance_id.value_or(consumer.joined.member_id);
                         for (const char partition : result.assignment) {
                           const auto owner = owners_.try_emplace({consumer.joined.generation, partition}, name).first;
                           EXPECT_EQ(owner->second, name) << "two owners in one generation";
                         }
                       }));
  }

  // Every commit has a higher offset than all before it.
  void commit(Consumer& consumer, const MemberCall& from) {
    const OffsetKey key = orders(consumer.partitions[random_.below(consumer.partitions.size())] - '0');
    const Acknowledged sent{++offsets_, from.generation};
    bench_.table->commit({from, {{key, {.offset = sent.offset}}}},
                         expect<GroupBatchStatus>(consumer, [this, key, sent](const GroupBatchStatus&) {
                           EXPECT_GE(sent.generation, acknowledged_[key].generation) << "a former owner committed";
                           acknowledged_[key] = sent;
                         }));
  }

  void fetch() {
    bench_.table->fetch_offsets({"g"}, [this, before = acknowledged_](DescribeResult result) {
      if (result.error != GroupError::kNone) return;
      for (const auto& [key, commit] : before) EXPECT_GE(result.group.offsets[key].offset, commit.offset) << "a commit was lost";
      // An offset that has been read must not be lost either.
      for (const auto& [key, value] : result.group.offsets) acknowledged_[key].offset = std::max(acknowledged_[key].offset, value.offset);
    });
  }

  SeededRandom random_;
  std::vector<Consumer> consumers_;
  bool faults_ = true;
  std::uint64_t requests_ = 0;
  int unanswered_ = 0;
  std::int64_t offsets_ = 0;
  std::map<std::pair<std::int32_t, char>, std::string> owners_;  // by generation and partition
  std::map<OffsetKey, Acknowledged> acknowledged_;
  GroupBench bench_;
};

TEST(GroupFaults, PartitionsHaveOneOwnerAndNoCommitIsLost) {
  const char* const given = std::getenv("SLUICE_TEST_SEED");
  const std::uint64_t first = given != nullptr ? std::strtoull(given, nullptr, 10) : system_random().next();
  fmt::print("SLUICE_TEST_SEED={}\n", first);
  for (std::uint64_t i = 0; i < 20 && !HasFailure(); ++i) {
    SCOPED_TRACE(fmt::format("seed {}", first + i));
    GroupSimulation(first + i).run();
  }
}

}  // namespace
}  // namespace sluice::kafka_api
