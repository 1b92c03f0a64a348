# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(pgoutput_fuzz DEPS sluice::sdk_pure)
target_sources(pgoutput_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sources/postgres_cdc_source/src/pgoutput.cpp)
