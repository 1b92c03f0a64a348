// SPDX-License-Identifier: Apache-2.0
#include <sluice/listener/codes.hpp>

#include "forward_source.hpp"

SLUICE_PLUGIN("forward_source", SLUICE_SDK_VERSION, sluice::forward_source::ForwardSource);
SLUICE_CODES(sluice::listeners::kListenerCodes);
