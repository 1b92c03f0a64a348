// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/kafka_api/groups/state/group.hpp"
#include "runtime/modules/kafka_api/groups/state/group_records.hpp"

namespace sluice::kafka_api {

// The offsets of open transactions, as the groups see them.
class PendingOffsets {
 public:
  virtual ~PendingOffsets() = default;
  [[nodiscard]] virtual std::set<OffsetKey> pending_keys(const std::string& group) const = 0;
  // Drops the pending offsets of this key, because a later commit of `value` wins over them. A null `value` is a deletion.
  virtual void supersede(const std::string& group, const OffsetKey& key, const CommittedOffset* value) = 0;
};

// All groups with their offsets. Pure and not thread-safe.
//
// A call changes the table at once, but its reply waits in the output. The owner replicates the output's records and then delivers its
// replies. If replication fails, the table is ahead of the log: the owner must abandon it and load a new one.
//
// A caller may use a group only if its scope covers the streams of all the group's members and offsets.
class GroupTable {
 public:
  struct Output {
    std::vector<GroupRecord> records{};
    GroupOutbox replies{};
  };

  GroupTable(GroupSnapshots stored, const GroupLimits& limits, Random& random, GroupTime now);
  GroupTable(const GroupTable&) = delete;
  GroupTable& operator=(const GroupTable&) = delete;

  void join(JoinCall call, GroupReply<JoinResult> reply);
  void sync(SyncCall call, GroupReply<SyncResult> reply);
  void heartbeat(const MemberCall& call, GroupReply<GroupStatus> reply);
  void leave(const LeaveCall& call, GroupReply<GroupBatchStatus> reply);
  void commit(CommitCall call, GroupReply<GroupBatchStatus> reply);
  // Returns only the offsets. It writes a marker, so a deposed coordinator cannot reply with stale ones.
  void fetch_offsets(const GroupCaller& caller, GroupReply<DescribeResult> reply);
  void describe(const GroupCaller& caller, GroupReply<DescribeResult> reply);
  void list(const ListCall& call, GroupReply<ListResult> reply);
  void delete_group(const GroupCaller& caller, GroupReply<GroupStatus> reply);
  void delete_offsets(const DeleteOffsetsCall& call, GroupReply<GroupBatchStatus> reply);

  // The next four serve TransactionTable. `pending` outlives the calls to this table.
  void set_pending(PendingOffsets& pending) { pending_ = &pending; }
  [[nodiscard]] GroupContext& context() { return context_; }
  // Checks a commit within a transaction and completes its items, but stores nothing. It needs no member, even in an active group.
  [[nodiscard]] GroupBatchStatus admit_pending(CommitCall& call);
  // Stores the offsets of a committed transaction. Their records go to `records` instead of the output.
  void store_decided(const std::string& group, GroupOffsets offsets, std::vector<GroupRecord>& records);

  // Sets the time of the following calls, and applies session and rebalance timeouts.
  void advance(GroupTime now);
  // Deletes the groups that have had neither members nor commits for their retention. Returns those that had offsets.
  std::vector<std::string> expire_groups(TimestampUs now);
  // Deletes the offsets of topics that `catalog` proves deleted. The catalog may be stale.
  void drop_deleted_topics(const std::map<client::TopicName, Incarnation>& catalog);

  [[nodiscard]] bool has_records() const { return confirm_ || !dirty_groups_.empty() || !dirty_offsets_.empty(); }
  [[nodiscard]] Output take_output();
  // Returns every outstanding reply, for delivery with a failure.
  [[nodiscard]] GroupOutbox abandon();

 private:
  struct Entry {
    Entry(GroupContext& context, GroupMembership membership) : group(context, std::move(membership)) {}

    Group group;
    GroupOffsets offsets;
    std::size_t group_bytes = 0;  // as counted in the context
    TimestampUs created{};        // zero for a loaded group
  };
  using Entries = std::map<std::string, Entry>;
  struct Lookup {
    GroupError error = GroupError::kNone;
    Entries::iterator at{};
  };

  [[nodiscard]] static bool is_visible(const Entry& entry, const StreamScope& scope);
  // Fails with `if_missing` if the group does not exist.
  [[nodiscard]] Lookup find(const GroupCaller& caller, GroupError if_missing);
  [[nodiscard]] Lookup find_or_create(const GroupCaller& caller, GroupError if_full);
  [[nodiscard]] GroupError check_limits(const JoinCall& call) const;
  // Checks the item against the limits, and counts the expired records.
  [[nodiscard]] GroupError admit_offset(Entries::iterator at, const StreamScope& scope, CommitCall::Item& item) const;
  const CommittedOffset& store_offset(Entries::iterator at, const OffsetKey& key, CommittedOffset value);
  void erase_offset(Entries::iterator at, const OffsetKey& key);
  void erase_group(Entries::iterator at);
  // Accounts for a change of the group.
  void settle(Entries::iterator at);

  GroupContext context_;
  Entries groups_;
  std::set<std::string> dirty_groups_;
  std::set<std::pair<std::string, OffsetKey>> dirty_offsets_;
  bool confirm_ = false;
  PendingOffsets* pending_ = nullptr;
};

}  // namespace sluice::kafka_api
