# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(copy_row_fuzz DEPS sluice::sdk_pure)
target_sources(copy_row_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sources/postgres_cdc_source/src/snapshot/row_block.cpp
  ${CMAKE_SOURCE_DIR}/connectors/sources/postgres_cdc_source/src/snapshot/binary_rows.cpp)
