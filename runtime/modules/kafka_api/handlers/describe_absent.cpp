// SPDX-License-Identifier: Apache-2.0
// Requests about features that Sluice lacks. Each gets the response of a Kafka broker on which the feature is off or unused.
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/consumer_group_heartbeat.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/describe_acls.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/describe_client_quotas.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/describe_delegation_token.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/describe_user_scram_credentials.hpp"
#include "runtime/modules/kafka_api/protocol/messages/absent/list_partition_reassignments.hpp"

namespace sluice::kafka_api {
namespace {

template <typename Request>
void add_constant(Dispatcher& dispatcher, typename Request::Response response) {
  dispatcher.add<Request>([response = std::move(response)](const Call<Request>& call) { call.respond(response); });
}

void describe_quotas(const Call<DescribeClientQuotasRequest>& call) {
  for (const auto& component : call.request.components) {
    if (component.entity_type == "user" || component.entity_type == "client-id" || component.entity_type == "ip") continue;
    return call.respond({.error_code = ErrorCode::kUnsupportedVersion, .error_message = "the entity types are user, client-id and ip"});
  }
  call.respond({.entries = std::vector<Nothing>()});
}

void describe_tokens(const Call<DescribeDelegationTokenRequest>& call) {
  const bool is_anonymous = call.caller->key.name.empty();
  call.respond({.error_code = is_anonymous ? ErrorCode::kDelegationTokenRequestNotAllowed : ErrorCode::kDelegationTokenAuthDisabled});
}

void describe_scram_users(const Call<DescribeUserScramCredentialsRequest>& call) {
  std::map<std::string, int> mentions;
  if (call.request.users) {
    for (const auto& user : *call.request.users) ++mentions[user.name];
  }
  DescribeUserScramCredentialsResponse response;
  for (const auto& [name, count] : mentions)
    response.results.push_back({name, count > 1 ? ErrorCode::kDuplicateResource : ErrorCode::kResourceNotFound});
  call.respond(response);
}

// The request is advertised only to refuse it: otherwise librdkafka waits for ever without an error. UNSUPPORTED_VERSION is the code that
// Kafka sends when the protocol is off, so a client that can fall back to the classic protocol does.
void refuse_consumer_protocol(const Call<ConsumerGroupHeartbeatRequest>& call) {
  constexpr std::string_view kWhy = "Sluice does not support group.protocol=consumer; set group.protocol=classic";
  logging::Logger().warn("refused the Kafka client at {} in the group `{}`: {}", call.caller->peer.host,
                         clean_text(call.request.group_id, 249), kWhy);
  call.respond({.error_code = ErrorCode::kUnsupportedVersion, .error_message = std::string(kWhy)});
}

}  // namespace

void add_absent_features(Dispatcher& dispatcher) {
  add_constant<DescribeAclsRequest>(
      dispatcher, {.error_code = ErrorCode::kSecurityDisabled, .error_message = "Sluice has no ACLs; API keys have roles and streams"});
  dispatcher.add<DescribeClientQuotasRequest>(describe_quotas);
  add_constant<ListPartitionReassignmentsRequest>(dispatcher, {});
  dispatcher.add<DescribeDelegationTokenRequest>(describe_tokens);
  dispatcher.add<DescribeUserScramCredentialsRequest>(describe_scram_users);
  dispatcher.add<ConsumerGroupHeartbeatRequest>(refuse_consumer_protocol);
}

}  // namespace sluice::kafka_api
