# SPDX-License-Identifier: Apache-2.0
# Only the header is used: librdkafka is loaded at run time.
find_path(RDKAFKA_INCLUDE_DIR librdkafka/rdkafka.h REQUIRED)
sluice_library(runtime_kafka_store DEPS sluice::runtime_store PRIVATE_DEPS sluice::runtime_base sluice::runtime_config ${CMAKE_DL_LIBS})
target_include_directories(sluice_runtime_kafka_store SYSTEM PUBLIC ${RDKAFKA_INCLUDE_DIR})
