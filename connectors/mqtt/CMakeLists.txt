# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmosquitto)
add_library(sluice_mqtt STATIC client.cpp)
target_link_libraries(sluice_mqtt PUBLIC sluice_net PkgConfig::libmosquitto)
set_target_properties(sluice_mqtt PROPERTIES
  CXX_STANDARD 20 POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
sluice_use_pch(sluice_mqtt sluice_plugin_pch)
