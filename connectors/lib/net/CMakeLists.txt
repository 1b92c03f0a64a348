# SPDX-License-Identifier: Apache-2.0
# Sockets for the Redis, MQTT, NATS and AMQP clients. This is outside the SDK, so that plugin authors do not need OpenSSL's headers.
add_library(sluice_net STATIC socket.cpp waiting.cpp)
target_link_libraries(sluice_net PUBLIC sluice::sdk OpenSSL::SSL Threads::Threads)
sluice_plugin_code(sluice_net)
target_include_directories(sluice_net PUBLIC ${CMAKE_SOURCE_DIR})
target_link_options(sluice_net INTERFACE LINKER:-z,nodelete)  # see run_interruptibly
