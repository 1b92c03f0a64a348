// SPDX-License-Identifier: Apache-2.0
#include "redis_source.hpp"

#include "connectors/lib/net/codes.hpp"
#include "connectors/lib/redis/codes.hpp"

constexpr sluice::Code kRedisSourceCodes[] = {
    {"redis.entries_trimmed", sluice::CodeKind::kInvalidInput,
     "Entries were deleted from the Redis stream before Sluice stored them. Keep more entries, then run `sluice connector acknowledge`. If "
     "the stream or group was deleted, the source has created the group again, and reads from the first entry."},
};

SLUICE_PLUGIN("redis_source", SLUICE_SDK_VERSION, sluice::redis::RedisSource);
SLUICE_CODES(kRedisSourceCodes, sluice::kRedisCodes, sluice::kNetCodes);
