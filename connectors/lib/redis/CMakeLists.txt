# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(hiredis)
add_library(sluice_redis STATIC client.cpp)
target_link_libraries(sluice_redis PUBLIC sluice_net PkgConfig::hiredis)
sluice_plugin_code(sluice_redis)
