// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/messages/describe_cluster.hpp"
#include "runtime/modules/kafka_api/broker/operations.hpp"
#include "runtime/modules/kafka_api/handlers/cluster_view.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::int8_t kBrokerEndpoint = 1;
constexpr std::int8_t kControllerEndpoint = 2;

DescribeClusterResponse describe_cluster(const Broker& broker, const Call<DescribeClusterRequest>& call) {
  if (const std::int8_t type = call.request.endpoint_type; type != kBrokerEndpoint) {
    return {.error_code = type == kControllerEndpoint ? ErrorCode::kMismatchedEndpointType : ErrorCode::kUnsupportedEndpointType,
            .error_message = "Sluice has no separate controllers; use bootstrap.servers"};
  }
  const ClusterView view(broker, *call.caller);
  DescribeClusterResponse response{.cluster_id = view.cluster_id(), .controller_id = view.controller()};
  for (const auto& [id, address, is_up] : view.members()) {
    if (is_up || call.request.include_fenced_brokers) response.brokers.push_back({id, address.host, address.port, std::nullopt, !is_up});
  }
  if (call.request.include_cluster_authorized_operations) response.cluster_authorized_operations = cluster_operations(*call.caller);
  return response;
}

}  // namespace

void add_describe_cluster(Dispatcher& dispatcher, Broker& broker) {
  dispatcher.add<DescribeClusterRequest>([&broker](const Call<DescribeClusterRequest>& call) {
    if (check_quorum(broker, *call.exchange)) call.respond(describe_cluster(broker, call));
  });
}

}  // namespace sluice::kafka_api
