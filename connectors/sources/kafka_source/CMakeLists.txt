# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(rdkafka libcrypto pugixml re2)
sluice_connector(kafka_source DEPS sluice_kafka PkgConfig::re2 PACKAGE kafka)
