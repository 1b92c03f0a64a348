// SPDX-License-Identifier: Apache-2.0
// The codes that this library and its connectors share, for SLUICE_CODES.
#pragma once

#include <sluice/connector/codes.hpp>

namespace sluice {

inline constexpr Code kMongodbCodes[] = {
    {"mongodb.connection", CodeKind::kRetry, "MongoDB is unreachable, or the TLS handshake or the login failed. No offset moves."},
    {"mongodb.server", CodeKind::kRetry,
     "MongoDB refused a request, for example for a missing privilege or write concern. No offset moves."},
};

}  // namespace sluice
