// SPDX-License-Identifier: Apache-2.0
#include "nats_source.hpp"

#include "connectors/lib/nats/codes.hpp"
#include "connectors/lib/net/codes.hpp"

constexpr sluice::Code kNatsSourceCodes[] = {
    {"nats.messages_removed", sluice::CodeKind::kInvalidInput,
     "Messages left the JetStream stream unread. Raise its limits, then run `sluice connector acknowledge`. With a `subject` filter, this "
     "can be a false alarm, because JetStream does not tell whether the messages matched."},
    {"nats.subscription_lost", sluice::CodeKind::kInvalidInput,
     "The connection of a core NATS subscription ended, and the server keeps no messages for it. The server also disconnects a subscriber "
     "that falls behind; its log then says Slow Consumer. Use JetStream to avoid losses, and run `sluice connector acknowledge`."},
};

SLUICE_PLUGIN("nats_source", SLUICE_SDK_VERSION, sluice::nats::NatsSource);
SLUICE_CODES(kNatsSourceCodes, sluice::kNatsCodes, sluice::kNetCodes);
