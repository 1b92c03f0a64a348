# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(pg_dump_fuzz DEPS sluice::sdk)
target_sources(pg_dump_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/lib/pg_dump/dump_parser.cpp)
