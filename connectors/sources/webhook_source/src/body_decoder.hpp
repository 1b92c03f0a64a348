// SPDX-License-Identifier: Apache-2.0
// Turns a request body into payloads: decompression, conversion to UTF-8 and line splitting.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "http_listener.hpp"
#include "webhook_config.hpp"

namespace sluice::webhook_source {

struct DecodedBody {
  std::vector<std::string> payloads{};
  bool declared_json = false;
};

// Returns the payloads, or the response that rejects the whole request.
[[nodiscard]] std::variant<DecodedBody, HttpAnswer> decode_body(const WebhookConfig& config, const HttpPost& post);

}  // namespace sluice::webhook_source
