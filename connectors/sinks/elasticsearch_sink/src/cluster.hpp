// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/context.hpp>

#include "request_signer.hpp"
#include "settings.hpp"

namespace sluice::elasticsearch_sink {

// A slash and the encoded name.
[[nodiscard]] std::string index_path(std::string_view index);
// True for status 400, 403 and 404: the cluster works, but does not allow the request.
[[nodiscard]] bool is_refusal(const HttpResult& response);
[[nodiscard]] bool is_missing_index(const HttpResult& response);
// Throws TransientError for a refusal, and ConnectorError for anything else but a 200 with valid JSON.
JsonValue parse_response(const HttpResult& response, JsonDocument& document);

// Sends requests to one node, and moves to the next when that one is unreachable. Every request must be safe to repeat.
//
// With failover_urls, the status 502, 503 or 504 also counts as an unreachable node.
class Cluster {
 public:
  Cluster(const Settings& settings, const Context& context);

  // `target` starts with a slash. Behaves as HttpService::send does, with the last node's result if all of them fail.
  [[nodiscard]] const HttpResult& send(std::string_view method, const std::string& target, std::string_view json_body = {});
  [[nodiscard]] const HttpResult& post(const std::string& target, std::string_view content_type, std::string_view body);

 private:
  // The URL is relative to the node.
  const HttpResult& on_any_node(HttpRequest request);

  const Settings& settings_;
  const Context& context_;
  HttpService service_;
  std::optional<RequestSigner> signer_;
  std::vector<std::string> nodes_;
  std::size_t current_ = 0;
};

}  // namespace sluice::elasticsearch_sink
