// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {

void handle_leave_group(GroupService service, Call<LeaveGroupRequest> call) {
  const bool batched = call.version >= 3;
  LeaveCall leave{.caller = group_caller(call)};
  if (!batched) leave.members.push_back({.member_id = call.request.member_id});
  for (const auto& member : call.request.members) leave.members.push_back({member.member_id, member.group_instance_id});
  service.coordinator.call(&GroupTable::leave, std::move(leave), [batched, call = std::move(call)](const GroupBatchStatus& result) {
    if (result.error != GroupError::kNone) return call.respond({.error_code = to_code(result.error)});
    if (!batched) return call.respond({.error_code = to_code(result.items.front())});
    LeaveGroupResponse response;
    for (const auto& member : call.request.members) {
      response.members.push_back({member.member_id, member.group_instance_id, to_code(result.items[response.members.size()])});
    }
    call.respond(response);
  });
}

}  // namespace sluice::kafka_api
