// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/kafka/protocol/messages/api_versions.hpp"
#include "runtime/api/kafka/handlers/handlers.hpp"
#include "runtime/api/kafka/protocol/messages/sasl_authenticate.hpp"
#include "runtime/api/kafka/protocol/messages/sasl_handshake.hpp"

namespace sluice::kafka_api {

void serve_api_versions(const Dispatcher& dispatcher, RawCall raw) {
  std::vector<Api> apis = dispatcher.apis();
  apis.insert(apis.end(), {ApiVersionsRequest::kApi, SaslHandshakeRequest::kApi, SaslAuthenticateRequest::kApi});
  std::ranges::sort(apis, {}, &Api::key);
  ApiVersionsResponse response;
  // librdkafka disables compression unless version 0 of Produce is advertised. It never sends that version.
  for (const Api& api : apis) response.api_keys.push_back({api.key, api.key == kProduceKey ? std::int16_t{0} : api.first, api.last});
  if (raw.header.version > ApiVersionsRequest::kApi.last) {
    response.error_code = ErrorCode::kUnsupportedVersion;
    return raw.exchange->finish(encode_response<ApiVersionsRequest>(0, raw.header.correlation_id, response));
  }
  if (const auto call = std::move(raw).decode<ApiVersionsRequest>()) call->respond(response);
}

}  // namespace sluice::kafka_api
