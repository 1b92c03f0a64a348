# SPDX-License-Identifier: Apache-2.0
sluice_add_subdirectories()
sluice_library(runtime_kafka_api DEPS sluice::runtime_kafka_broker sluice::runtime_kafka_groups PRIVATE_DEPS sluice::sdk_pure Boost::headers Boost::json prometheus-cpp::core)
