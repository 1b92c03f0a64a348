// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/messages/api_versions.hpp"

#include <cctype>

#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/protocol/messages/sasl_authenticate.hpp"
#include "runtime/modules/kafka_api/protocol/messages/sasl_handshake.hpp"

namespace sluice::kafka_api {
namespace {

// Kafka's rule for the name and version of a client library.
bool is_software_label(std::string_view text) {
  const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0; };
  return !text.empty() && is_plain(text.front()) && is_plain(text.back()) &&
         std::ranges::all_of(text, [&](char c) { return is_plain(c) || c == '-' || c == '.'; });
}

}  // namespace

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
  const auto call = std::move(raw).decode<ApiVersionsRequest>();
  if (!call) return;
  const bool is_valid = call->version < 3 ||
                        (is_software_label(call->request.client_software_name) && is_software_label(call->request.client_software_version));
  call->respond(is_valid ? response : ApiVersionsResponse{.error_code = ErrorCode::kInvalidRequest});
}

}  // namespace sluice::kafka_api
