// SPDX-License-Identifier: Apache-2.0
// What a server's response to an export means. Pure. [any thread]
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include <sluice/http_client.hpp>

namespace sluice::otlp_sink {

struct PartialSuccess {
  std::int64_t rejected = 0;
  std::string message{};
};

// Both throw an OutcomeError unless the server has accepted the request. Its http_status is 404 if the server does not take the signal.
[[nodiscard]] PartialSuccess read_http_response(const HttpResult& result);
// `request_bytes` is the size before compression.
[[nodiscard]] PartialSuccess read_grpc_response(const HttpResult& result, std::size_t request_bytes);

}  // namespace sluice::otlp_sink
