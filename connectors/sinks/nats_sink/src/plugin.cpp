// SPDX-License-Identifier: Apache-2.0
#include "nats_sink.hpp"

#include "connectors/lib/nats/codes.hpp"
#include "connectors/lib/net/codes.hpp"

constexpr sluice::Code kNatsSinkCodes[] = {
    {"nats.record_rejected", sluice::CodeKind::kInvalidInput,
     "The record is too large for NATS, or its subject or a header is invalid. A header cannot have a line break, and a record cannot give "
     "the subject a space, a wildcard, or a leading $ or _INBOX."},
};

SLUICE_PLUGIN("nats_sink", SLUICE_SDK_VERSION, sluice::nats::NatsSink);
SLUICE_CODES(kNatsSinkCodes, sluice::kNatsCodes, sluice::kNetCodes);
