// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/base/clock.hpp"
#include "core/base/random.hpp"
#include "runtime/modules/kafka_api/groups/state/group_calls.hpp"

namespace sluice::kafka_api {

struct GroupTime {
  Clock::Monotonic monotonic{};
  TimestampUs wall{};
};

// What the groups of one table share.
struct GroupContext {
  GroupLimits limits;
  Random& random;
  GroupTime now{};
  std::size_t bytes = 0;  // counts against GroupLimits::total_bytes
  GroupOutbox outbox{};

  [[nodiscard]] bool has_space(std::size_t before, std::size_t after) const {
    return after <= before || bytes + (after - before) <= limits.total_bytes;
  }
};

// The membership of one group under Kafka's classic rebalance protocol. Replies go to the context's outbox. Pure.
class Group {
 public:
  // Continues from a stored membership. Sessions start afresh, and an unfinished rebalance starts again.
  Group(GroupContext& context, GroupMembership stored);

  void join(JoinCall call, GroupReply<JoinResult> reply);
  void sync(SyncCall call, GroupReply<SyncResult> reply);
  [[nodiscard]] GroupError heartbeat(const MemberCall& call);
  [[nodiscard]] std::vector<GroupError> leave(const std::vector<MemberIdentity>& members);
  // Checks that the caller may commit offsets now. A commit also counts as a heartbeat.
  [[nodiscard]] GroupError admit_commit(const MemberCall& call);
  // Applies the timeouts that have passed.
  void tick();
  // Fails every join and sync that is waiting.
  void abandon(GroupError error);

  [[nodiscard]] const GroupMembership& membership() const { return stored_; }
  // No member has joined or is about to.
  [[nodiscard]] bool idle() const { return stored_.members.empty() && offered_ids_.empty(); }
  // An estimate of the memory, and an upper bound of the members' stored size.
  [[nodiscard]] std::size_t bytes() const;
  // Whether the membership has changed in a way that must be stored, since the last call.
  [[nodiscard]] bool take_changed() { return std::exchange(changed_, false); }

 private:
  struct Session {
    Clock::Monotonic expires{};
    GroupReply<JoinResult> join{};  // set while the request waits, like `sync`; the session does not expire then
    GroupReply<SyncResult> sync{};
    bool owes_sync = false;
  };

  [[nodiscard]] std::string static_member(const std::optional<std::string>& instance_id) const;
  [[nodiscard]] GroupError check_identity(const MemberIdentity& identity) const;
  [[nodiscard]] GroupError check_generation(const MemberCall& call) const;
  // `replaces` is the id of the member that the call updates, or empty.
  [[nodiscard]] GroupError check_size(const JoinCall& call, const std::string& replaces) const;
  [[nodiscard]] std::string new_member_id(const GroupMember& member);
  [[nodiscard]] std::string offer_member_id(const GroupMember& member);

  void add_member(const std::string& id, JoinCall call, GroupReply<JoinResult> reply);
  void rejoin(JoinCall call, GroupReply<JoinResult> reply);
  void replace_static_member(const std::string& old_id, JoinCall call, GroupReply<JoinResult> reply);
  void store_member(const std::string& id, JoinCall call);
  void remove_member(const std::string& id, GroupError error);
  void touch(const std::string& id);

  void await_rebalance(const std::string& id, GroupReply<JoinResult> reply);
  void start_rebalance();
  void try_complete_join();
  void start_generation();
  [[nodiscard]] GroupError assign(std::map<std::string, std::string> assignments);
  [[nodiscard]] std::string select_protocol() const;
  [[nodiscard]] Clock::Monotonic rebalance_deadline() const;
  [[nodiscard]] JoinResult join_result(const std::string& id) const;
  [[nodiscard]] SyncResult sync_result(const std::string& id) const;

  GroupContext& context_;
  GroupMembership stored_;
  std::map<std::string, Session> sessions_;              // has the keys of stored_.members
  std::map<std::string, Clock::Monotonic> offered_ids_;  // sent with MEMBER_ID_REQUIRED, and when they expire
  Clock::Monotonic phase_deadline_{};                    // for joining, then for syncing
  Clock::Monotonic join_not_before_{};
  Clock::Monotonic initial_delay_end_{};
  bool changed_ = false;
};

}  // namespace sluice::kafka_api
