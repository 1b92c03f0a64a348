// SPDX-License-Identifier: Apache-2.0
#include "redis_sink.hpp"

SLUICE_PLUGIN("redis_sink", SLUICE_SDK_VERSION, sluice::redis::RedisSink);
