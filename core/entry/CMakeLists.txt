# SPDX-License-Identifier: Apache-2.0
sluice_library(core_entry DEPS sluice::core_base PRIVATE_DEPS sluice::sdk_pure PkgConfig::lz4 PkgConfig::zstd)
