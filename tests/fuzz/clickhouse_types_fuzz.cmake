# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(clickhouse_types_fuzz DEPS sluice::sdk fmt::fmt)
target_sources(clickhouse_types_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sinks/clickhouse_sink/src/sql_text.cpp
                                             ${CMAKE_SOURCE_DIR}/connectors/sinks/clickhouse_sink/src/type_map.cpp)
