# SPDX-License-Identifier: Apache-2.0
sluice_library(core_entry DEPS sluice::core_base sluice::sdk_pure PRIVATE_DEPS PkgConfig::lz4 PkgConfig::zstd)
