// SPDX-License-Identifier: Apache-2.0
// Private to this folder: what the handlers of a producer's transactional requests share.
#pragma once

#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {

// Older versions of a request do not know PRODUCER_FENCED.
[[nodiscard]] inline ErrorCode to_transaction_code(GroupError error, bool knows_fenced) {
  return to_code(error == GroupError::kProducerFenced && !knows_fenced ? GroupError::kInvalidProducerEpoch : error);
}

[[nodiscard]] inline TransactionCaller transaction_caller(const Caller& caller, const std::string& transactional_id,
                                                          ProducerIdentity producer) {
  return {transactional_id, scope_of(caller), producer, caller.connected_at};
}

// Calls the coordinator, unless the caller's key may not write. `reply` must own the request, because dropping it closes the connection.
template <typename Parameter, typename T>
void call_as_writer(GroupCoordinator& coordinator, const Caller& caller, void (TransactionTable::*method)(Parameter, GroupReply<T>),
                    std::remove_cvref_t<Parameter> argument, std::type_identity_t<GroupReply<T>> reply) {
  if (!may_write(caller)) return reply(T{.error = GroupError::kTransactionalIdAuthorizationFailed});
  coordinator.call(method, std::move(argument), [reply = std::move(reply)](T result) mutable {
    if (result.error != GroupError::kStaleConnection) reply(std::move(result));
  });
}

// Whether a recent catalog has the partition. It can still list a topic that has been recreated.
[[nodiscard]] inline bool has_live_partition(const Broker& broker, const TopicSet& topics, std::string_view name, std::int32_t index) {
  const Topic* topic = topics.find(name);
  const auto partition = topic != nullptr ? topic->partition(index) : std::nullopt;
  return partition && broker.client.is_there(*partition);
}

}  // namespace sluice::kafka_api
