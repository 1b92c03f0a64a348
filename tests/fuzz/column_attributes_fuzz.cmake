# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(column_attributes_fuzz DEPS sluice::sdk fmt::fmt)
target_sources(column_attributes_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sinks/mysql_sink/src/column_attributes.cpp
                                              ${CMAKE_SOURCE_DIR}/connectors/lib/mysql/column_type.cpp
                                              ${CMAKE_SOURCE_DIR}/connectors/lib/mysql/json_numbers.cpp
                                              ${CMAKE_SOURCE_DIR}/connectors/lib/sql/tokens/tokens.cpp)
