# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(librabbitmq)
sluice_fuzzer(amqp_fuzz DEPS sluice::sdk PkgConfig::librabbitmq)
target_sources(amqp_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/lib/amqp/frames.cpp ${CMAKE_SOURCE_DIR}/connectors/lib/amqp/properties.cpp)
