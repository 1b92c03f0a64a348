# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(rdkafka re2)
# Not PkgConfig::re2, because Debian's re2.pc adds -std=c++11 and -pthread.
sluice_connector(kafka_source DEPS sluice_kafka ${re2_LINK_LIBRARIES} PACKAGE kafka)
