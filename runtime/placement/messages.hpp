// SPDX-License-Identifier: Apache-2.0
// The JSON that the runtimes of two nodes exchange, and that the catalog stores. A decoder returns nothing for malformed input.
#pragma once

#include <optional>
#include <string>

#include "core/base/bytes.hpp"
#include "runtime/api/http/message.hpp"
#include "runtime/placement/placement.hpp"

namespace sluice::placement {

// The response to a call with an empty body.
struct NodeReport {
  Inventory inventory{};
  std::uint32_t reaches = 0;  // bit i: member i is reachable from the reporting node
};

struct ForwardedRequest {
  std::string route{};  // method and pattern
  http::Request request{};
};

// For the catalog. Leaves out the keyed digests.
[[nodiscard]] ByteVector encode(const Definition& definition);
[[nodiscard]] ByteVector encode(const NodeReport& report);
[[nodiscard]] ByteVector encode(const ForwardedRequest& forwarded);
[[nodiscard]] ByteVector encode(const http::Response& response);

[[nodiscard]] std::optional<Definition> decode_definition(Bytes bytes);
[[nodiscard]] std::optional<NodeReport> decode_report(Bytes bytes);
[[nodiscard]] std::optional<ForwardedRequest> decode_request(Bytes bytes);
[[nodiscard]] std::optional<http::Response> decode_response(Bytes bytes);

}  // namespace sluice::placement
