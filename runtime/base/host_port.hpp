// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace sluice {

struct HostPort {
  std::string_view host;  // never empty; an IPv6 address with its brackets
  std::optional<std::uint16_t> port{};
};

// The parts of "localhost:8090", "[::1]:8090", or the same without a port; views into `text`. Nothing if it is none of these.
[[nodiscard]] std::optional<HostPort> split_host_port(std::string_view text);

// Whether a host is an IPv4 address, or an IPv6 address in brackets.
[[nodiscard]] bool is_ip_address(std::string_view host);

}  // namespace sluice
