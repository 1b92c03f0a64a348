# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_kafka_groups DEPS sluice::runtime_kafka_broker
  PRIVATE_DEPS sluice::runtime_metrics sluice::sdk_pure PkgConfig::re2 Boost::json prometheus-cpp::core)
