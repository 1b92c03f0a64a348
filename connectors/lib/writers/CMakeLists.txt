# SPDX-License-Identifier: Apache-2.0
sluice_connector_library(sluice_writers sluice_columnar sluice::sdk_change)
target_link_libraries(sluice_writers PRIVATE PkgConfig::zstd ZLIB::ZLIB)
