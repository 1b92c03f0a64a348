# SPDX-License-Identifier: Apache-2.0
add_library(sluice_nats STATIC client.cpp credentials.cpp protocol.cpp)
target_link_libraries(sluice_nats PUBLIC sluice_net)
set_target_properties(sluice_nats PROPERTIES
  CXX_STANDARD 20 POSITION_INDEPENDENT_CODE ON CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
sluice_use_pch(sluice_nats sluice_plugin_pch)
