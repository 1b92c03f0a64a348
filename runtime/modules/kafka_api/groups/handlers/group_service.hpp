// SPDX-License-Identifier: Apache-2.0
// Private to this folder: the handlers, and what they share.
#pragma once

#include "runtime/modules/kafka_api/broker/broker.hpp"
#include "runtime/modules/kafka_api/groups/coordinator.hpp"
#include "runtime/modules/kafka_api/groups/sink_groups.hpp"
#include "runtime/modules/kafka_api/protocol/messages/add_offsets_to_txn.hpp"
#include "runtime/modules/kafka_api/protocol/messages/add_partitions_to_txn.hpp"
#include "runtime/modules/kafka_api/protocol/messages/delete_groups.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_groups.hpp"
#include "runtime/modules/kafka_api/protocol/messages/describe_transactions.hpp"
#include "runtime/modules/kafka_api/protocol/messages/end_txn.hpp"
#include "runtime/modules/kafka_api/protocol/messages/find_coordinator.hpp"
#include "runtime/modules/kafka_api/protocol/messages/heartbeat.hpp"
#include "runtime/modules/kafka_api/protocol/messages/init_producer_id.hpp"
#include "runtime/modules/kafka_api/protocol/messages/join_group.hpp"
#include "runtime/modules/kafka_api/protocol/messages/leave_group.hpp"
#include "runtime/modules/kafka_api/protocol/messages/list_groups.hpp"
#include "runtime/modules/kafka_api/protocol/messages/list_transactions.hpp"
#include "runtime/modules/kafka_api/protocol/messages/offset_commit.hpp"
#include "runtime/modules/kafka_api/protocol/messages/offset_delete.hpp"
#include "runtime/modules/kafka_api/protocol/messages/offset_fetch.hpp"
#include "runtime/modules/kafka_api/protocol/messages/sync_group.hpp"
#include "runtime/modules/kafka_api/protocol/messages/txn_offset_commit.hpp"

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

void handle_init_producer_id(GroupService service, Call<InitProducerIdRequest> call);
void handle_add_partitions_to_txn(GroupService service, Call<AddPartitionsToTxnRequest> call);
void handle_add_offsets_to_txn(GroupService service, Call<AddOffsetsToTxnRequest> call);
void handle_txn_offset_commit(GroupService service, Call<TxnOffsetCommitRequest> call);
void handle_end_txn(GroupService service, Call<EndTxnRequest> call);
void handle_describe_transactions(GroupService service, Call<DescribeTransactionsRequest> call);
void handle_list_transactions(GroupService service, Call<ListTransactionsRequest> call);

// Refuses a caller that may not write, and a log below feature level 5. Logs the second, because most clients show only the code.
// The node must have read the catalog since the request arrived.
[[nodiscard]] Outcome<void> check_may_transact(const Broker& broker, const Caller& caller, std::string_view transactional_id);
// True if a reachable node other than this one leads the topic.
[[nodiscard]] bool is_coordinated_elsewhere(const Broker& broker, const Topic& coordinator_topic);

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

[[nodiscard]] inline bool may_write(const Caller& caller) {
  return caller.key.role >= http::Role::kReadWrite;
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
