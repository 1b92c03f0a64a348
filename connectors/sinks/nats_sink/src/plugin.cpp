// SPDX-License-Identifier: Apache-2.0
#include "nats_sink.hpp"

SLUICE_PLUGIN("nats_sink", SLUICE_SDK_VERSION, sluice::nats::NatsSink);
