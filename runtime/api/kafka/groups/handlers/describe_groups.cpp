// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/kafka/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {
namespace {

using DescribedGroup = DescribeGroupsResponse::DescribedGroup;

// Bits of Kafka's AclOperation.
constexpr std::int32_t kReadAndDescribeOperations = 1 << 3 | 1 << 8;
constexpr std::int32_t kDeleteOperation = 1 << 6;

void describe_membership(const GroupMembership& group, DescribedGroup& out) {
  out.group_state = to_string(group.state);
  out.protocol_type = group.protocol_type;
  // Subscriptions and assignments have no fixed meaning during a rebalance.
  const bool stable = group.state == GroupState::kStable;
  if (stable) out.protocol_data = group.protocol;
  for (const auto& [id, member] : group.members) {
    out.members.push_back({id, member.instance_id, member.client_id, "/" + member.client_host});
    const std::string* metadata = member.metadata(group.protocol);
    if (!stable || metadata == nullptr) continue;
    out.members.back().member_metadata = to_byte_vector(*metadata);
    out.members.back().member_assignment = to_byte_vector(member.assignment);
  }
}

}  // namespace

void handle_describe_groups(GroupService service, Call<DescribeGroupsRequest> call) {
  const auto joint = std::make_shared<JointResponse<DescribeGroupsRequest>>(std::move(call));
  const Caller& caller = *joint->call.caller;
  std::set<std::string_view> seen;  // repeating a group must not multiply its members
  for (const std::string& id : joint->call.request.groups) {
    if (seen.insert(id).second) joint->response.groups.push_back({.group_id = id});
  }
  for (DescribedGroup& out : joint->response.groups) {
    if (joint->call.request.include_authorized_operations) {
      out.authorized_operations = kReadAndDescribeOperations | (caller.key.role == http::Role::kAdmin ? kDeleteOperation : 0);
    }
    service.coordinator.call(&GroupTable::describe, {out.group_id, scope_of(caller)}, [joint, &out](const DescribeResult& result) {
      out.error_code = to_code(result.error);
      if (result.error == GroupError::kNone) describe_membership(result.group.membership, out);
    });
  }
}

}  // namespace sluice::kafka_api
