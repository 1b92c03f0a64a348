# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(rdkafka)
sluice_connector(kafka_sink DEPS sluice_kafka PACKAGE kafka)
