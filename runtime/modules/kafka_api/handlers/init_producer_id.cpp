// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/messages/init_producer_id.hpp"
#include "core/base/random.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"

namespace sluice::kafka_api {

void add_init_producer_id(Dispatcher& dispatcher) {
  dispatcher.add<InitProducerIdRequest>([](const Call<InitProducerIdRequest>& call) {
    const InitProducerIdRequest& request = call.request;
    const auto deny = [&call](ErrorCode code) { call.respond({.error_code = code, .producer_epoch = -1}); };
    if (request.transactional_id) {
      return deny(request.transactional_id->empty() ? ErrorCode::kInvalidRequest : ErrorCode::kTransactionalIdAuthorizationFailed);
    }
    if (call.caller->key.role < http::Role::kReadWrite) return deny(ErrorCode::kClusterAuthorizationFailed);
    if ((request.producer_id == -1) != (request.producer_epoch == -1)) return deny(ErrorCode::kInvalidRequest);
    call.respond({.producer_id = static_cast<std::int64_t>(system_random().next() >> 1)});
  });
}

}  // namespace sluice::kafka_api
