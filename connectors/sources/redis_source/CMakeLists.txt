# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(hiredis)
sluice_connector(redis_source DEPS sluice_redis PACKAGE redis)
