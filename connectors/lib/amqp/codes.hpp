// SPDX-License-Identifier: Apache-2.0
// The codes that this library and its connectors share, for SLUICE_CODES.
#pragma once

#include <sluice/connector/codes.hpp>

namespace sluice {

inline constexpr Code kAmqpCodes[] = {
    {"amqp.access_denied", CodeKind::kRetry,
     "The AMQP broker rejected the credentials or the virtual host, or denied the operation. No offset moves."},
    {"amqp.blocked", CodeKind::kRetry,
     "The AMQP broker is short of memory or disk space, and has stopped reading from publishers. The sink continues when the alarm ends."},
    {"amqp.failed", CodeKind::kRetry, "The AMQP broker could not serve a request. The message gives the reason; the connector retries."},
    {"amqp.not_found", CodeKind::kRetry, "The queue or exchange is missing, or its node is down. No offset moves until it is back."},
};

}  // namespace sluice
