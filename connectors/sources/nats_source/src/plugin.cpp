// SPDX-License-Identifier: Apache-2.0
#include "nats_source.hpp"

SLUICE_PLUGIN("nats_source", SLUICE_SDK_VERSION, sluice::nats::NatsSource);
