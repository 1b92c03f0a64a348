// SPDX-License-Identifier: Apache-2.0
// The codes that this library and its connectors share, for SLUICE_CODES.
#pragma once

#include <sluice/connector/codes.hpp>

namespace sluice {

inline constexpr Code kNetCodes[] = {
    {"net.tls", CodeKind::kRetry, "The TLS handshake failed, or a certificate file is unreadable. Check the `tls` settings."},
    {"net.unavailable", CodeKind::kRetry,
     "The server is unreachable, closed the connection or timed out. Check its address, and whether it expects TLS."},
};

}  // namespace sluice
