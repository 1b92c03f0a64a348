// SPDX-License-Identifier: Apache-2.0
#include "beats_source.hpp"
#include "connectors/lib/listeners/codes.hpp"

SLUICE_PLUGIN("beats_source", SLUICE_SDK_VERSION, sluice::beats_source::BeatsSource);
SLUICE_CODES(sluice::listeners::kListenerCodes);
