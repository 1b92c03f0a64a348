// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {

void handle_sync_group(GroupService service, Call<SyncGroupRequest> call) {
  const SyncGroupRequest& request = call.request;
  if (call.version >= 5 && (!request.protocol_type || !request.protocol_name)) {
    return call.respond({.error_code = ErrorCode::kInconsistentGroupProtocol});
  }
  SyncCall sync{.from = {group_caller(call), {request.member_id, request.group_instance_id}, request.generation_id},
                .protocol_type = request.protocol_type,
                .protocol = request.protocol_name};
  for (const auto& given : request.assignments) sync.assignments[given.member_id] = as_text(given.assignment);
  service.coordinator.call(&GroupTable::sync, std::move(sync), [call = std::move(call)](SyncResult result) {
    if (result.error != GroupError::kNone) return call.respond({.error_code = to_code(result.error)});
    call.respond({.protocol_type = std::move(result.protocol_type),
                  .protocol_name = std::move(result.protocol),
                  .assignment = to_byte_vector(result.assignment)});
  });
}

}  // namespace sluice::kafka_api
