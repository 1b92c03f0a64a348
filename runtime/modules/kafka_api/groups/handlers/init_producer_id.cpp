// SPDX-License-Identifier: Apache-2.0
#include "core/base/random.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/kafka_api/groups/handlers/transaction_requests.hpp"

namespace sluice::kafka_api {
namespace {

void refuse_producer_id(const Call<InitProducerIdRequest>& call, ErrorCode code) {
  call.respond({.error_code = code, .producer_epoch = -1});
}

void init_transactional_id(GroupService service, Call<InitProducerIdRequest> call, const std::string& id) {
  if (const auto allowed = check_may_transact(service.broker, *call.caller, id); !allowed)
    return refuse_producer_id(call, allowed.error().code);
  const InitProducerIdRequest& request = call.request;
  const std::shared_ptr<const Caller> caller = call.caller;
  InitProducerCall init{transaction_caller(*caller, id, {request.producer_id, request.producer_epoch}),
                        std::chrono::milliseconds(request.transaction_timeout_ms)};
  call_as_writer(service.coordinator, *caller, &TransactionTable::init_producer, std::move(init),
                 [id, call = std::move(call)](const InitProducerResult& result) {
                   if (result.error == GroupError::kPolicyViolation) {
                     logging::Logger().warn(
                         "refused the transactional id `{}`: the limit of about a million ids is reached; idle ones expire in a day",
                         clean_text(id, 249));
                   }
                   call.respond({.error_code = to_transaction_code(result.error, call.version >= 4),
                                 .producer_id = result.producer.id,
                                 .producer_epoch = result.producer.epoch});
                 });
}

}  // namespace

// Clients retry the other errors that would fit.
Outcome<void> check_may_transact(const Broker& broker, const Caller& caller, std::string_view transactional_id) {
  constexpr const char* kNeedsLevel = "transactions need feature level 5; upgrade every node, then run `sluice cluster upgrade`";
  if (!may_write(caller)) return refuse(ErrorCode::kTransactionalIdAuthorizationFailed, "transactions need an API key that may write");
  if (broker.log.feature_level() >= metadata::FeatureLevel::kTransactions) return {};
  logging::Logger().warn("refused the Kafka client at {} with the transactional id `{}`: {}", caller.peer.host,
                         clean_text(transactional_id, 249), kNeedsLevel);
  // With the code above, the Java producer would drop the message.
  return refuse(ErrorCode::kClusterAuthorizationFailed, kNeedsLevel);
}

void handle_init_producer_id(GroupService service, Call<InitProducerIdRequest> call) {
  const InitProducerIdRequest& request = call.request;
  if (!request.transactional_id && !may_write(*call.caller)) return refuse_producer_id(call, ErrorCode::kClusterAuthorizationFailed);
  if (request.transactional_id == "" || (request.producer_id == -1) != (request.producer_epoch == -1))
    return refuse_producer_id(call, ErrorCode::kInvalidRequest);
  if (!request.transactional_id) return call.respond({.producer_id = static_cast<std::int64_t>(system_random().next() >> 1)});
  const auto has_level = [&broker = service.broker](const TopicSet&, const InitProducerIdRequest&) {
    return broker.log.feature_level() >= metadata::FeatureLevel::kTransactions;
  };
  auto init = [service, id = *request.transactional_id](Call<InitProducerIdRequest> ready, const TopicSetPtr&) {
    init_transactional_id(service, std::move(ready), id);
  };
  with_recent_topics(service.broker, std::move(call), has_level, std::move(init));
}

}  // namespace sluice::kafka_api
