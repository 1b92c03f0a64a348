// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/host_port.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <cstddef>
#include <string>

#include "core/base/parse_number.hpp"

namespace sluice {

std::optional<HostPort> split_host_port(std::string_view text) {
  const std::size_t end = text.starts_with('[') ? text.find(']') + 1 : std::min(text.find(':'), text.size());
  if (end == 0) return std::nullopt;
  const std::string_view rest = text.substr(end);
  if (rest.empty() || rest == ":") return HostPort{text.substr(0, end)};  // RFC 3986: a port may be empty
  const auto port = rest.front() == ':' ? parse_number<std::uint16_t>(rest.substr(1)) : std::nullopt;
  return port ? std::optional(HostPort{text.substr(0, end), port}) : std::nullopt;
}

bool is_ip_address(std::string_view host) {
  const bool v6 = host.starts_with('[') && host.ends_with(']');
  const std::string text(v6 ? host.substr(1, host.size() - 2) : host);
  in6_addr parsed{};
  return !text.contains('\0') && inet_pton(v6 ? AF_INET6 : AF_INET, text.c_str(), &parsed) == 1;
}

}  // namespace sluice
