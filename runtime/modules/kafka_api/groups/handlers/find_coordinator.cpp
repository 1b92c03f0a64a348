// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/logging.hpp"
#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::int8_t kGroupKeyType = 0;
constexpr std::int8_t kTransactionKeyType = 1;

FindCoordinatorResponse no_coordinator(ErrorCode code, std::string message) {
  return {.error_code = code, .error_message = std::move(message), .node_id = -1, .port = -1};
}

FindCoordinatorResponse locate_coordinator(const Broker& broker, const Caller& caller, client::PartitionRef partition) {
  const auto leadership = broker.log.leadership(partition);
  if (!leadership) return no_coordinator(ErrorCode::kCoordinatorNotAvailable, leadership.error().message());
  const client::Members members = broker.log.members();
  if (!leadership->member || !members.has_quorum || !members.reachable.at(*leadership->member)) {
    return no_coordinator(ErrorCode::kCoordinatorNotAvailable, "the group coordinator is being elected, or this node has no quorum");
  }
  Endpoint address = Broker::address_of(*leadership->member, caller);
  return {.node_id = *leadership->member, .host = std::move(address.host), .port = address.port};
}

void find_or_create_coordinator(GroupService service, Call<FindCoordinatorRequest> call) {
  if (const auto partition = service.coordinator.partition()) {
    return call.respond(locate_coordinator(service.broker, *call.caller, *partition));
  }
  service.broker.run_blocking([service, call = std::move(call)] {
    const auto partition = service.coordinator.create_topic();
    if (!partition) {
      logging::Logger().warn("cannot create the topic of the consumer groups: {}", partition.error().to_string());
      return call.respond(no_coordinator(ErrorCode::kCoordinatorNotAvailable, partition.error().message()));
    }
    service.coordinator.await_load(std::chrono::seconds(1));
    call.respond(locate_coordinator(service.broker, *call.caller, *partition));
  });
}

}  // namespace

bool is_coordinated_elsewhere(const Broker& broker, const Topic& coordinator_topic) {
  const auto leadership = broker.log.leadership(*coordinator_topic.partition(0));
  const client::Members members = broker.log.members();
  return leadership && leadership->member && *leadership->member != members.self && members.reachable.at(*leadership->member);
}

void handle_find_coordinator(GroupService service, Call<FindCoordinatorRequest> call) {
  if (call.request.key_type == kGroupKeyType) return find_or_create_coordinator(service, std::move(call));
  if (call.request.key_type != kTransactionKeyType)
    return call.respond(no_coordinator(ErrorCode::kInvalidRequest, "Sluice coordinates only consumer groups and transactions"));
  with_current_topics(service.broker, std::move(call), [service](Call<FindCoordinatorRequest> ready, const TopicSetPtr&) {
    const Outcome<void> allowed = check_may_transact(service.broker, *ready.caller, ready.request.key);
    if (!allowed) return ready.respond(no_coordinator(allowed.error().code, allowed.error().message));
    find_or_create_coordinator(service, std::move(ready));
  });
}

}  // namespace sluice::kafka_api
