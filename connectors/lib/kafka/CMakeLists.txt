# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(rdkafka)
add_library(sluice_kafka STATIC client.cpp client_settings.cpp)
target_include_directories(sluice_kafka PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(sluice_kafka PUBLIC sluice::sdk PkgConfig::rdkafka)
target_link_options(sluice_kafka INTERFACE LINKER:-z,nodelete)  # see Client::~Client
sluice_plugin_code(sluice_kafka)
