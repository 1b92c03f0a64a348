// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/broker/operations.hpp"
#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {
namespace {

using DescribedGroup = DescribeGroupsResponse::DescribedGroup;

constexpr std::int16_t kGroupNotFoundVersion = 6;  // of DescribeGroups; before it, an unknown group is just dead

void describe_membership(const GroupMembership& group, DescribedGroup& out) {
  out.group_state = to_string(group.state);
  out.protocol_type = group.protocol_type;
  // During a rebalance the protocol is undecided, and the assignments are those of the last stable generation.
  const bool stable = group.state == GroupState::kStable;
  if (stable) out.protocol_data = group.protocol;
  for (const auto& [id, member] : group.members) {
    out.members.push_back({id, member.instance_id, member.client_id, "/" + member.client_host});
    out.members.back().member_assignment = to_byte_vector(member.assignment);
    const std::string* metadata = member.metadata(group.protocol);
    if (stable && metadata != nullptr) out.members.back().member_metadata = to_byte_vector(*metadata);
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
    if (service.sinks.sink_of(out.group_id)) {
      if (scope_of(caller).all) {
        describe_membership(sink_membership(), out);
      } else {
        out.error_code = ErrorCode::kGroupAuthorizationFailed;
      }
      continue;
    }
    service.coordinator.call(&GroupTable::describe, {out.group_id, scope_of(caller)}, [joint, &out](const DescribeResult& result) {
      out.error_code = to_code(result.error);
      if (result.error != GroupError::kNone) return;
      describe_membership(result.group.membership, out);
      if (result.group.membership.state == GroupState::kDead && joint->call.version >= kGroupNotFoundVersion) {
        out.error_code = ErrorCode::kGroupIdNotFound;
        out.error_message = "Group " + out.group_id + " not found.";
      } else if (joint->call.request.include_authorized_operations) {
        out.authorized_operations = group_operations(*joint->call.caller);
      }
    });
  }
}

}  // namespace sluice::kafka_api
