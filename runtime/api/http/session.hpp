// SPDX-License-Identifier: Apache-2.0
// Private to runtime/api/http: one connection, from its accept to its close.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <stop_token>
#include <string>

#include <boost/asio/awaitable.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>

#include "runtime/api/http/access/credentials.hpp"
#include "runtime/api/http/access/request_audit.hpp"
#include "runtime/api/http/router.hpp"

namespace sluice::http {

enum class Listener : std::uint8_t { kApi, kSocket, kMetrics };

// What sessions share. All of it is touched on the I/O thread alone; the routers themselves are immutable.
struct SessionShared {
  std::shared_ptr<const Router> router;  // for the next request; one that is being served keeps its own
  Credentials credentials;
  boost::asio::io_context& workers;
  boost::asio::io_context& monitoring_workers;
  RequestAudit audit;
  std::stop_token stop;
  std::function<Response(Response)> foreign_api{};  // see Server::Options
  Role anonymous_role = Role::kAnonymous;
  bool accepts_login = true;  // with TLS, or on loopback
  std::uint64_t body_bytes_in_flight = 0;
  std::uint64_t answer_bytes_in_flight = 0;
  std::size_t requests_in_flight = 0;
  std::size_t anonymous_requests_in_flight = 0;  // limited separately, so that they cannot cause a 503 for other callers
  std::size_t waiting_requests = 0;
  // Closes the socket of each live session; a session adds itself and takes itself out.
  struct Live {
    Listener listener = Listener::kApi;
    bool anonymous = true;  // the latest request had neither a key nor the admin role, or there was none yet
    bool busy = false;
    bool evicted = false;  // closed to make room; the session has yet to notice
    std::function<void()> close;
  };
  std::list<Live> live;  // least recently used first
};

// Serves requests until the peer closes, a limit is passed or the server stops. `shared` outlives it.
[[nodiscard]] boost::asio::awaitable<void> serve(boost::asio::generic::stream_protocol::socket socket, Listener listener,
                                                 SessionShared& shared);

}  // namespace sluice::http
