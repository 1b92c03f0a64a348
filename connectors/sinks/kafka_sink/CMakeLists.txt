# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(rdkafka libcrypto pugixml)
sluice_connector(kafka_sink DEPS sluice_kafka PACKAGE kafka)
