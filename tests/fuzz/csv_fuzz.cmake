# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(csv_fuzz DEPS csv fmt::fmt sluice::sdk)
target_sources(csv_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sources/file_source/src/reading/csv_rows.cpp)
target_include_directories(csv_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sources/file_source/src)
