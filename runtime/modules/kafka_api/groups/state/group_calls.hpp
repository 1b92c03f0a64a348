// SPDX-License-Identifier: Apache-2.0
// The calls that the group coordinator serves and their results, independent of the wire format.
#pragma once

#include <functional>
#include <utility>

#include "core/partition/gaps.hpp"
#include "runtime/modules/kafka_api/groups/state/group_types.hpp"

namespace sluice::kafka_api {

// The values are Kafka's error codes.
enum class GroupError : std::int16_t {
  kStaleConnection = -2,  // not a code of Kafka: the connection closes without a response
  kNone = 0,
  kOffsetMetadataTooLarge = 12,
  kLoadInProgress = 14,
  kCoordinatorNotAvailable = 15,
  kNotCoordinator = 16,
  kIllegalGeneration = 22,
  kInconsistentProtocol = 23,
  kInvalidGroupId = 24,
  kUnknownMemberId = 25,
  kInvalidSessionTimeout = 26,
  kRebalanceInProgress = 27,
  kInvalidCommitOffsetSize = 28,
  kTopicAuthorizationFailed = 29,
  kGroupAuthorizationFailed = 30,
  kInvalidRequest = 42,
  kPolicyViolation = 44,
  kInvalidProducerEpoch = 47,
  kInvalidTransactionState = 48,
  kInvalidProducerIdMapping = 49,
  kInvalidTransactionTimeout = 50,
  kConcurrentTransactions = 51,
  kTransactionalIdAuthorizationFailed = 53,
  kNonEmptyGroup = 68,
  kGroupIdNotFound = 69,
  kMemberIdRequired = 79,
  kGroupMaxSizeReached = 81,
  kFencedInstanceId = 82,
  kGroupSubscribedToTopic = 86,
  kProducerFenced = 90,
  kTransactionalIdNotFound = 105,
};

// Called exactly once. It must not block.
template <typename T>
using GroupReply = std::move_only_function<void(T)>;

struct GroupCaller {
  std::string group{};
  StreamScope scope{};  // of the caller's API key
};

struct MemberIdentity {
  std::string member_id{};
  std::optional<std::string> instance_id{};
};

struct GroupStatus {
  GroupError error = GroupError::kNone;
};

// `items` has one result for each item of the call, unless `error` is set.
struct GroupBatchStatus {
  GroupError error = GroupError::kNone;
  std::vector<GroupError> items{};
};

struct JoinCall {
  GroupCaller caller{};
  std::string member_id{};
  std::string protocol_type{};
  GroupMember member{};
  bool requires_member_id = false;   // the client understands MEMBER_ID_REQUIRED
  bool can_skip_assignment = false;  // the client understands JoinResult::skip_assignment
};

struct JoinResult {
  struct Member {
    MemberIdentity identity{};
    std::string metadata{};
  };
  GroupError error = GroupError::kNone;
  std::string member_id{};
  std::int32_t generation = -1;
  std::string protocol_type{};
  std::string protocol{};
  std::string leader{};
  bool skip_assignment = false;
  bool was_removed = false;       // the member left the group while the call waited
  std::vector<Member> members{};  // only for the leader
};

// A heartbeat, and the start of the other calls that a member makes within a generation.
struct MemberCall {
  GroupCaller caller{};
  MemberIdentity identity{};
  std::int32_t generation = -1;
};

struct SyncCall {
  MemberCall from{};
  std::optional<std::string> protocol_type{};
  std::optional<std::string> protocol{};
  std::map<std::string, std::string> assignments{};  // by member id
};

struct SyncResult {
  GroupError error = GroupError::kNone;
  std::string protocol_type{};
  std::string protocol{};
  std::string assignment{};
};

struct LeaveCall {
  GroupCaller caller{};
  std::vector<MemberIdentity> members{};
};

struct CommitCall {
  struct Item {
    OffsetKey key{};
    CommittedOffset value{};                     // the table sets `committed_at` and `expired`
    Offset first_offset{};                       // of the partition before this commit; 0 if unknown
    std::vector<partition::OffsetRange> gaps{};  // of the partition; they do not count as expired
  };
  MemberCall from{};  // generation -1 and no identity: a consumer that assigns its own partitions, or an administrator
  std::vector<Item> items{};
};

struct DeleteOffsetsCall {
  GroupCaller caller{};
  std::vector<OffsetKey> keys{};
};

// A group that does not exist has the state kDead.
struct DescribeResult {
  GroupError error = GroupError::kNone;
  GroupSnapshot group{};
  std::set<OffsetKey> unstable{};  // an open transaction has an offset for these
};

struct ListCall {
  StreamScope scope{};
  bool detailed = false;  // false leaves out members and offsets
};

struct ListResult {
  GroupError error = GroupError::kNone;
  GroupSnapshots groups{};
};

// Holds replies until the state that they reveal is replicated.
class GroupOutbox {
 public:
  template <typename T>
  void add(GroupReply<T> reply, T result) {
    replies_.emplace_back([reply = std::move(reply), result = std::move(result)](GroupError failure) mutable {
      reply(failure == GroupError::kNone ? std::move(result) : T{.error = failure});
    });
  }
  template <typename T>
  void refuse(GroupReply<T> reply, GroupError error) {
    add(std::move(reply), T{.error = error});
  }
  // Delivers the results, or `failure` in place of each.
  void deliver(GroupError failure = GroupError::kNone) {
    for (auto& reply : std::exchange(replies_, {})) reply(failure);
  }

 private:
  std::vector<std::move_only_function<void(GroupError)>> replies_;
};

}  // namespace sluice::kafka_api
