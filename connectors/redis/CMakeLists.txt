# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(hiredis)
add_library(sluice_redis STATIC client.cpp)
target_link_libraries(sluice_redis PUBLIC sluice_net PkgConfig::hiredis)
set_target_properties(sluice_redis PROPERTIES
  CXX_STANDARD 20 POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
sluice_use_pch(sluice_redis sluice_plugin_pch)
