# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(file_source_fuzz DEPS fmt::fmt PkgConfig::xxhash sluice::sdk_abi)
foreach(parser glob rotation/log_name source_state)
  target_sources(file_source_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sources/file_source/src/${parser}.cpp)
endforeach()
target_include_directories(file_source_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sources/file_source/src)
