# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmosquitto)
add_library(sluice_mqtt STATIC client.cpp)
target_link_libraries(sluice_mqtt PUBLIC sluice_net PkgConfig::libmosquitto)
sluice_plugin_code(sluice_mqtt)
