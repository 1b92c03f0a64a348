// SPDX-License-Identifier: Apache-2.0
#include "amqp_source.hpp"

#include "connectors/lib/amqp/codes.hpp"
#include "connectors/lib/net/codes.hpp"

constexpr sluice::Code kAmqpSourceCodes[] = {
    {"amqp.queue_lost", sluice::CodeKind::kInvalidInput,
     "The source's queue was deleted, and the source has created it again. Its unread messages, and those published meanwhile, are lost. "
     "Find what deleted it, then run `sluice connector acknowledge`."},
};

SLUICE_PLUGIN("amqp_source", SLUICE_SDK_VERSION, sluice::amqp::AmqpSource);
SLUICE_CODES(kAmqpSourceCodes, sluice::kAmqpCodes, sluice::kNetCodes);
