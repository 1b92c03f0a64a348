// SPDX-License-Identifier: Apache-2.0
#include "redis_source.hpp"

SLUICE_PLUGIN("redis_source", SLUICE_SDK_VERSION, sluice::redis::RedisSource);
