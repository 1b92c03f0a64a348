# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(sql_expression_fuzz DEPS sluice::sdk)
target_sources(sql_expression_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/lib/cutover/expression.cpp ${CMAKE_SOURCE_DIR}/connectors/lib/sql/tokens/tokens.cpp)
