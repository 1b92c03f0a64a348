// SPDX-License-Identifier: Apache-2.0
#include <sluice/listener/codes.hpp>

#include "beats_source.hpp"

SLUICE_PLUGIN("beats_source", SLUICE_SDK_VERSION, sluice::beats_source::BeatsSource);
SLUICE_CODES(sluice::listeners::kListenerCodes);
