// SPDX-License-Identifier: Apache-2.0
// Private to this folder: the handlers, and what they share.
#pragma once

#include "runtime/modules/kafka_api/broker/broker.hpp"
#include "runtime/modules/kafka_api/groups/coordinator.hpp"
#include "runtime/modules/kafka_api/groups/sink_groups.hpp"
#include "runtime/modules/kafka_api/protocol/messages/delete_groups.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_groups.hpp"
#include "runtime/modules/kafka_api/protocol/messages/find_coordinator.hpp"
#include "runtime/modules/kafka_api/protocol/messages/heartbeat.hpp"
#include "runtime/modules/kafka_api/protocol/messages/join_group.hpp"
#include "runtime/modules/kafka_api/protocol/messages/leave_group.hpp"
#include "runtime/modules/kafka_api/protocol/messages/list_groups.hpp"
#include "runtime/modules/kafka_api/protocol/messages/offset_commit.hpp"
#include "runtime/modules/kafka_api/protocol/messages/offset_delete.hpp"
#include "runtime/modules/kafka_api/protocol/messages/offset_fetch.hpp"
#include "runtime/modules/kafka_api/protocol/messages/sync_group.hpp"

namespace sluice::kafka_api {

struct GroupService {
  Broker& broker;
  GroupCoordinator& coordinator;
  const SinkGroups& sinks;
};

// A sink's group has no members.
[[nodiscard]] inline GroupMembership sink_membership() {
  return {.state = GroupState::kEmpty, .protocol_type = "consumer"};
}

void handle_delete_groups(GroupService service, Call<DeleteGroupsRequest> call);
void handle_describe_groups(GroupService service, Call<DescribeGroupsRequest> call);
void handle_find_coordinator(GroupService service, Call<FindCoordinatorRequest> call);
void handle_heartbeat(GroupService service, Call<HeartbeatRequest> call);
void handle_join_group(GroupService service, Call<JoinGroupRequest> call);
void handle_leave_group(GroupService service, Call<LeaveGroupRequest> call);
void handle_list_groups(GroupService service, Call<ListGroupsRequest> call);
void handle_offset_commit(GroupService service, Call<OffsetCommitRequest> call);
void handle_offset_delete(GroupService service, Call<OffsetDeleteRequest> call);
void handle_offset_fetch(GroupService service, Call<OffsetFetchRequest> call);
void handle_sync_group(GroupService service, Call<SyncGroupRequest> call);

[[nodiscard]] inline ErrorCode to_code(GroupError error) {
  return static_cast<ErrorCode>(error);
}

[[nodiscard]] inline StreamScope scope_of(const Caller& caller) {
  return {.all = caller.key.streams.empty(), .streams = {caller.key.streams.begin(), caller.key.streams.end()}};
}

template <typename Request>
[[nodiscard]] GroupCaller group_caller(const Call<Request>& call) {
  return {call.request.group_id, scope_of(*call.caller)};
}

[[nodiscard]] inline ByteVector to_byte_vector(std::string_view text) {
  const Bytes bytes = as_bytes(text);
  return {bytes.begin(), bytes.end()};
}

// The errors of a response's partitions that the coordinator decides, in the order of the call's items.
class PendingErrors {
 public:
  // The response must keep its partitions in place afterwards. Moving it does.
  void add(ErrorCode& slot) { slots_.push_back(&slot); }
  void fill(const GroupBatchStatus& result) const {
    for (std::size_t i = 0; i < slots_.size(); ++i)
      *slots_[i] = to_code(result.error != GroupError::kNone ? result.error : result.items[i]);
  }

 private:
  std::vector<ErrorCode*> slots_;
};

// Responds once the last of its owners has filled in its part of the response.
template <typename Request>
struct JointResponse {
  Call<Request> call;
  typename Request::Response response{};

  explicit JointResponse(Call<Request> request) : call(std::move(request)) {}
  JointResponse(const JointResponse&) = delete;
  JointResponse& operator=(const JointResponse&) = delete;
  ~JointResponse() { call.respond(response); }
};

}  // namespace sluice::kafka_api
