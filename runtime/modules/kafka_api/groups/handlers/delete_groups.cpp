// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/logging.hpp"
#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {

void handle_delete_groups(GroupService service, Call<DeleteGroupsRequest> call) {
  const auto joint = std::make_shared<JointResponse<DeleteGroupsRequest>>(std::move(call));
  const Caller& caller = *joint->call.caller;
  for (const std::string& id : joint->call.request.groups_names)
    joint->response.results.push_back({id, ErrorCode::kGroupAuthorizationFailed});
  if (caller.key.role < http::Role::kAdmin) return;
  for (auto& out : joint->response.results) {
    service.coordinator.call(&GroupTable::delete_group, {out.group_id, scope_of(caller)}, [joint, &out](GroupStatus result) {
      out.error_code = to_code(result.error);
      if (result.error != GroupError::kNone) return;
      logging::Logger().info("a Kafka client at {} deleted consumer group '{}'", joint->call.caller->peer.host, out.group_id);
    });
  }
}

}  // namespace sluice::kafka_api
