// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "core/base/result.hpp"

namespace sluice::http {

inline constexpr int kListenBacklog = 1024;

// Serves TCP and Unix sockets, so that the code after an accept is compiled once.
using Acceptor = boost::asio::basic_socket_acceptor<boost::asio::generic::stream_protocol>;

// Listens on "host:port". `table` names the part of sluice.toml that has the address.
[[nodiscard]] Result<void> bind_port(Acceptor& acceptor, std::string_view table, const std::string& address, bool loopback_only);

[[nodiscard]] boost::asio::ip::tcp::endpoint to_tcp_endpoint(const boost::asio::generic::stream_protocol::endpoint& endpoint);

}  // namespace sluice::http
