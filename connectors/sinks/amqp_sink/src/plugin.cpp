// SPDX-License-Identifier: Apache-2.0
#include "amqp_sink.hpp"

#include "connectors/lib/amqp/codes.hpp"
#include "connectors/lib/net/codes.hpp"

constexpr sluice::Code kAmqpSinkCodes[] = {
    {"amqp.record_rejected", sluice::CodeKind::kInvalidInput,
     "The record is too large for the broker, or its routing key, a header or a property is invalid."},
    {"amqp.unroutable", sluice::CodeKind::kRetry,
     "No queue is bound for the message's routing key, so bind one. If the key comes from the record, the record is a dead letter, which "
     "`sluice dlq retry` sends again. Otherwise the sink waits."},
};

SLUICE_PLUGIN("amqp_sink", SLUICE_SDK_VERSION, sluice::amqp::AmqpSink);
SLUICE_CODES(kAmqpSinkCodes, sluice::kAmqpCodes, sluice::kNetCodes);
