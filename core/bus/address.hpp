// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/result.hpp"

namespace sluice::bus {

struct Address {
  std::string host{};  // a name or an IP address, without brackets
  std::uint16_t port = 0;

  // True for "localhost" and literal loopback addresses. Does not use DNS.
  [[nodiscard]] bool is_loopback() const;
};

// Parses "host:port" or "[ipv6]:port". Errors: bus.bad_options.
[[nodiscard]] Result<Address> parse_address(std::string_view text);

}  // namespace sluice::bus
