// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::size_t kClientIdBytesMax = 255;

JoinGroupResponse join_response(JoinResult result, std::int16_t version) {
  JoinGroupResponse response{.error_code = to_code(result.error),
                             .generation_id = result.generation,
                             .leader = std::move(result.leader),
                             .skip_assignment = result.skip_assignment,
                             .member_id = std::move(result.member_id)};
  const bool joined = result.error == GroupError::kNone;
  if (joined) response.protocol_type = std::move(result.protocol_type);
  if (joined || version < 7) response.protocol_name = std::move(result.protocol);  // nullable since version 7
  for (JoinResult::Member& member : result.members) {
    response.members.push_back(
        {std::move(member.identity.member_id), std::move(member.identity.instance_id), to_byte_vector(member.metadata)});
  }
  return response;
}

}  // namespace

void handle_join_group(GroupService service, Call<JoinGroupRequest> call) {
  const JoinGroupRequest& request = call.request;
  if (service.sinks.sink_of(request.group_id))
    return call.respond(join_response({.error = GroupError::kGroupAuthorizationFailed}, call.version));
  JoinCall join{.caller = group_caller(call),
                .member_id = request.member_id,
                .protocol_type = request.protocol_type,
                .member = {.instance_id = request.group_instance_id,
                           .client_id = call.client_id.substr(0, kClientIdBytesMax),
                           .client_host = call.caller->peer.host,
                           .session_timeout = std::chrono::milliseconds(request.session_timeout_ms),
                           .rebalance_timeout = std::chrono::milliseconds(request.rebalance_timeout_ms)},
                .requires_member_id = call.version >= 4,
                .can_skip_assignment = call.version >= 9};
  for (const auto& protocol : request.protocols) join.member.protocols.push_back({protocol.name, std::string(as_text(protocol.metadata))});
  service.coordinator.call(&GroupTable::join, std::move(join), [call = std::move(call)](JoinResult result) {
    // Some clients adopt the member id even from an error.
    if (result.member_id.empty() && !result.was_removed) result.member_id = call.request.member_id;
    call.respond(join_response(std::move(result), call.version));
  });
}

}  // namespace sluice::kafka_api
