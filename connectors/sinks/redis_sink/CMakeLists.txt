# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(hiredis)
sluice_connector(redis_sink DEPS sluice_redis PACKAGE redis)
