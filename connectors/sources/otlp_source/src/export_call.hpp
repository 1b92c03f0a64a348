// SPDX-License-Identifier: Apache-2.0
// An export request and its response, in OTLP/HTTP and OTLP/gRPC. An answer has an HTTP status in both. Pure. [any thread]
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "connectors/lib/http_server/http_listener.hpp"
#include "connectors/lib/otlp/schema.hpp"

namespace sluice::otlp_source {

// Null for an unknown path.
[[nodiscard]] const otlp::Signal* signal_at(std::string_view path);

// Answers 200 if decode_export can read a request with this head.
[[nodiscard]] http_server::HttpAnswer admit_export(const http_server::HttpPost& head);

// Returns an admitted request as Protobuf. Throws RecordError and GzipError.
[[nodiscard]] std::string decode_export(http_server::HttpPost post, std::size_t max_inflated_bytes);

// For ListenerHandler::render.
[[nodiscard]] std::optional<http_server::HttpResponse> render_export_response(std::string_view content_type,
                                                                              const http_server::HttpAnswer& answer);

}  // namespace sluice::otlp_source
