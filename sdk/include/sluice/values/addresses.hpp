// SPDX-License-Identifier: Apache-2.0
// IP addresses without a mask, such as MariaDB's INET4 and INET6.
#pragma once

#include <string>
#include <string_view>

#include <sluice/change/type.hpp>

namespace sluice::values {

inline constexpr int kIpv4Bits = 32;
inline constexpr int kIpv6Bits = 128;

// An address has the kind kOther, with its bits as the precision. The result is 0 for any other type.
[[nodiscard]] inline int address_bits(const Type& type) {
  return type.kind == TypeKind::kOther ? type.precision : 0;
}

// Writes 4 or 16 bytes as MariaDB does. Unlike other databases, it also shortens a single group of zeros to "::".
void append_address(std::string_view bytes, std::string& out);
// Gives an IPv6 address that spelling. Any other text stays unchanged.
[[nodiscard]] std::string respell_address(std::string_view text);

}  // namespace sluice::values
