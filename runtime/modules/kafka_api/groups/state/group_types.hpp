// SPDX-License-Identifier: Apache-2.0
// The stored state of a consumer group, and its limits.
//
// Only a member of the current generation can commit, or a client that assigns its own partitions while the group has no members. A static
// member that restarts within its session timeout keeps its partitions, and a second process with its id fences the first.
//
// Beyond a limit, a client gets INVALID_SESSION_TIMEOUT, INVALID_GROUP_ID, INVALID_REQUEST for another name, OFFSET_METADATA_TOO_LARGE or
// GROUP_MAX_SIZE_REACHED. A commit beyond the size of all groups gets INVALID_COMMIT_OFFSET_SIZE. A key that lacks one of the group's
// streams gets GROUP_AUTHORIZATION_FAILED.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/client/topic.hpp"

namespace sluice::kafka_api {

// docs/reference/kafka-api.md lists the defaults.
struct GroupLimits {
  std::size_t groups = 10'000;
  std::size_t members = 1000;     // per group
  std::size_t name_bytes = 1024;  // group id, instance id and protocol type
  std::size_t protocols = 32;     // per member
  std::size_t offset_metadata_characters = 4096;
  // The next two keep a group's membership within one record.
  std::size_t subscription_bytes = 4U << 20;
  std::size_t assignment_bytes = 3U << 20;
  std::size_t total_bytes = 256U << 20;  // members and offsets of all groups
  std::chrono::milliseconds session_timeout_min = std::chrono::seconds(1);
  std::chrono::milliseconds session_timeout_max = std::chrono::minutes(30);
  // The first rebalance waits this long after each new member, so that consumers that start together need only one.
  std::chrono::milliseconds initial_delay{300};
  std::chrono::milliseconds initial_delay_max = std::chrono::seconds(3);
  std::chrono::milliseconds offsets_retention = std::chrono::days(7);
  std::chrono::milliseconds unused_retention = std::chrono::minutes(10);  // of a group without members and offsets

  std::size_t transaction_bytes = 4U << 20;         // the partitions and offsets of one transaction, which share a record
  std::size_t all_transactions_bytes = 512U << 20;  // about a million transactional ids
  std::chrono::milliseconds transaction_timeout_max = std::chrono::days(7);
  std::chrono::milliseconds transactional_id_retention = std::chrono::days(7);
  // A new coordinator aborts nothing for this long, because producers could not reach its predecessor.
  std::chrono::milliseconds transaction_grace = std::chrono::seconds(30);
  // A request that waits this long for its partitions gets CONCURRENT_TRANSACTIONS, which clients retry.
  std::chrono::milliseconds transaction_wait = std::chrono::seconds(5);
};

// A set of streams, or all of them.
struct StreamScope {
  bool all = true;
  std::set<std::string> streams{};

  [[nodiscard]] bool covers(const std::string& stream) const { return all || streams.contains(stream); }
  [[nodiscard]] bool covers(const StreamScope& other) const { return all || (!other.all && std::ranges::includes(streams, other.streams)); }
  friend bool operator==(const StreamScope&, const StreamScope&) = default;
};

enum class GroupState : std::uint8_t { kEmpty, kPreparingRebalance, kCompletingRebalance, kStable, kDead };
// Kafka's name of the state, such as "PreparingRebalance".
[[nodiscard]] std::string_view to_string(GroupState state);

struct GroupProtocol {
  std::string name{};
  std::string metadata{};  // opaque bytes

  friend bool operator==(const GroupProtocol&, const GroupProtocol&) = default;
};

struct GroupMember {
  std::optional<std::string> instance_id{};  // set for a static member
  std::string client_id{};
  std::string client_host{};
  std::chrono::milliseconds session_timeout{};
  std::chrono::milliseconds rebalance_timeout{};
  std::vector<GroupProtocol> protocols{};  // in order of preference
  std::string assignment{};                // opaque bytes
  StreamScope streams{};                   // the streams that the member may be reading

  // Null if the member does not support the protocol.
  [[nodiscard]] const std::string* metadata(std::string_view protocol) const;
  friend bool operator==(const GroupMember&, const GroupMember&) = default;
};

struct GroupMembership {
  GroupState state = GroupState::kEmpty;
  std::int32_t generation = 0;
  std::string protocol_type{};
  std::string protocol{};
  std::string leader{};
  TimestampUs empty_since{};
  std::map<std::string, GroupMember> members{};  // by member id

  friend bool operator==(const GroupMembership&, const GroupMembership&) = default;
};

struct OffsetKey {
  client::TopicName topic{};
  std::int32_t partition = 0;

  friend auto operator<=>(const OffsetKey&, const OffsetKey&) = default;
};

struct CommittedOffset {
  Incarnation incarnation{};  // the offset does not apply to a recreated topic
  std::int64_t offset = -1;
  std::int32_t leader_epoch = -1;
  std::string metadata{};
  TimestampUs committed_at{};
  std::uint64_t expired = 0;  // offsets below `offset` that were deleted before the group committed them

  friend bool operator==(const CommittedOffset&, const CommittedOffset&) = default;
};
using GroupOffsets = std::map<OffsetKey, CommittedOffset>;

struct GroupSnapshot {
  GroupMembership membership{};
  GroupOffsets offsets{};
};
using GroupSnapshots = std::map<std::string, GroupSnapshot>;  // by group id

}  // namespace sluice::kafka_api
