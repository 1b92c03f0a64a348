// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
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

}  // namespace

void handle_find_coordinator(GroupService service, Call<FindCoordinatorRequest> call) {
  if (call.request.key_type == kTransactionKeyType) {
    constexpr const char* kWhy = "Sluice does not support transactions; remove transactional.id from the producer's settings";
    // Java's producer shows only the error's code.
    logging::Logger().warn("refused the Kafka client at {} with the transactional id `{}`: {}", call.caller->peer.host,
                           clean_text(call.request.key, 249), kWhy);
    // Clients retry the other errors that would fit.
    return call.respond(no_coordinator(ErrorCode::kTransactionalIdAuthorizationFailed, kWhy));
  }
  if (call.request.key_type != kGroupKeyType) {
    return call.respond(no_coordinator(ErrorCode::kInvalidRequest, "Sluice coordinates only consumer groups"));
  }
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

}  // namespace sluice::kafka_api
