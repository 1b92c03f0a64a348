# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_kafka_broker DEPS sluice::runtime_kafka_protocol sluice::core_client sluice::runtime_http sluice::runtime_base
  PRIVATE_DEPS sluice::runtime_store sluice::sdk_pure)
