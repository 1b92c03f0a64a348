// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {

void handle_heartbeat(GroupService service, Call<HeartbeatRequest> call) {
  MemberCall beat{group_caller(call), {call.request.member_id, call.request.group_instance_id}, call.request.generation_id};
  service.coordinator.call(&GroupTable::heartbeat, std::move(beat),
                           [call = std::move(call)](GroupStatus result) { call.respond({.error_code = to_code(result.error)}); });
}

}  // namespace sluice::kafka_api
