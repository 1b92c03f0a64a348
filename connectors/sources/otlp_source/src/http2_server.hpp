// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "connectors/lib/http_server/http_listener.hpp"

namespace sluice::otlp_source {

// HTTP/2 on nghttp2, for ListenerHandler::open_http2. The requests of a connection may together buffer twice `max_body`; further ones get
// 503. A request that does not arrive in time gets 503 too.
[[nodiscard]] std::unique_ptr<http_server::Http2Connection> open_http2(const http_server::ListenerOptions& options,
                                                                       const http_server::ListenerHandler& handler,
                                                                       http_server::Http2Connection::Defer defer);

}  // namespace sluice::otlp_source
