// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/listen.hpp"

#include <algorithm>
#include <cstring>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/base/host_port.hpp"

namespace sluice::http {
namespace {

using boost::asio::ip::tcp;

Result<tcp::endpoint> listen_endpoint(std::string_view table, const std::string& address, bool loopback_only) {
  const auto parts = split_host_port(address);
  const auto malformed = [&] { return fail(Errc::kAddressNotAllowed, fmt::format("{} address '{}' is not host:port", table, address)); };
  if (!parts || !parts->port) return malformed();
  std::string host(parts->host);
  if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
  if (host == "localhost") host = "127.0.0.1";
  boost::system::error_code error;
  const auto ip = boost::asio::ip::make_address(host, error);
  if (error) return malformed();
  if (loopback_only && !ip.is_loopback())
    return fail(Errc::kAddressNotAllowed, fmt::format("{} address '{}' is not a loopback address", table, address));
  return tcp::endpoint(ip, *parts->port);
}

}  // namespace

Result<void> bind_port(Acceptor& acceptor, std::string_view table, const std::string& address, bool loopback_only) {
  SLUICE_TRY(const tcp::endpoint endpoint, listen_endpoint(table, address, loopback_only));
  boost::system::error_code error;
  std::ignore = acceptor.open(endpoint.protocol(), error);
  if (!error) std::ignore = acceptor.set_option(Acceptor::reuse_address(true), error);
  // Accepted sockets inherit this. TLS writes a response in several records, which must not wait for each other's ACK.
  if (!error) std::ignore = acceptor.set_option(tcp::no_delay(true), error);
  if (!error) std::ignore = acceptor.bind(endpoint, error);
  if (!error) std::ignore = acceptor.listen(kListenBacklog, error);
  if (error == boost::asio::error::address_in_use)
    return fail(Errc::kAddressInUse, fmt::format("{} is in use by another process", address));
  if (error) return fail(errno_error(error.value(), fmt::format("cannot listen on {}", address)));
  return {};
}

tcp::endpoint to_tcp_endpoint(const boost::asio::generic::stream_protocol::endpoint& endpoint) {
  tcp::endpoint address;
  std::memcpy(address.data(), endpoint.data(), std::min(endpoint.size(), address.capacity()));
  return address;
}

}  // namespace sluice::http
