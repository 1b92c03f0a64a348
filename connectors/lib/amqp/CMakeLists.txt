# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(librabbitmq)
add_library(sluice_amqp STATIC client.cpp frames.cpp properties.cpp)
target_link_libraries(sluice_amqp PUBLIC sluice_net PkgConfig::librabbitmq)
sluice_plugin_code(sluice_amqp)
