// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/kafka/protocol/messages/init_producer_id.hpp"
#include "core/base/random.hpp"
#include "runtime/api/kafka/handlers/handlers.hpp"

namespace sluice::kafka_api {

void add_init_producer_id(Dispatcher& dispatcher) {
  dispatcher.add<InitProducerIdRequest>([](const Call<InitProducerIdRequest>& call) {
    if (call.request.transactional_id) return call.respond({.error_code = ErrorCode::kTransactionalIdAuthorizationFailed});
    if (call.caller->key.role < http::Role::kReadWrite) return call.respond({.error_code = ErrorCode::kClusterAuthorizationFailed});
    call.respond({.producer_id = static_cast<std::int64_t>(system_random().next() >> 1)});
  });
}

}  // namespace sluice::kafka_api
