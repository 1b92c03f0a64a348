// SPDX-License-Identifier: Apache-2.0
#include "core/bus/address.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>

#include <fmt/format.h>

#include "core/bus/errc.hpp"

namespace sluice::bus {
namespace {

using IpBytes = std::array<std::uint8_t, 16>;

bool is_host_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '-' || c == '_';
}

}  // namespace

bool Address::is_loopback() const {
  IpBytes ip{};
  if (inet_pton(AF_INET, host.c_str(), ip.data()) == 1) return ip[0] == IN_LOOPBACKNET;
  if (inet_pton(AF_INET6, host.c_str(), ip.data()) == 1) return std::ranges::equal(ip, in6addr_loopback.s6_addr);
  return host == "localhost";
}

Result<Address> parse_address(std::string_view text) {
  const auto invalid = [text] {
    return fail(Errc::kBadOptions,
                fmt::format("invalid cluster address {:?}: expected host:port or [ipv6]:port, with a port up to 65535", text));
  };
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos || colon == 0 || text.contains('\0')) return invalid();
  Address address{.host = std::string(text.substr(0, colon))};
  const char* end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data() + colon + 1, end, address.port);
  if (parsed.ec != std::errc() || parsed.ptr != end) return invalid();
  if (address.host.starts_with('[') && address.host.ends_with(']')) {
    address.host = address.host.substr(1, address.host.size() - 2);
    if (IpBytes ip{}; inet_pton(AF_INET6, address.host.c_str(), ip.data()) != 1) return invalid();
  } else if (!std::ranges::all_of(address.host, is_host_character)) {
    return invalid();
  }
  return address;
}

}  // namespace sluice::bus
