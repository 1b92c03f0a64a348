# SPDX-License-Identifier: Apache-2.0
add_library(sluice_nats STATIC client.cpp credentials.cpp protocol.cpp)
target_link_libraries(sluice_nats PUBLIC sluice_net)
sluice_plugin_code(sluice_nats)
