# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_kafka_protocol DEPS sluice::core_entry
  PRIVATE_DEPS sluice::sdk_pure PkgConfig::lz4 PkgConfig::zstd PkgConfig::isal Snappy::snappy)
