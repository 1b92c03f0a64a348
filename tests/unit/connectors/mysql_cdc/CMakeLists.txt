# SPDX-License-Identifier: Apache-2.0
# These parts of the MySQL source need no client library.
set(mysql_source ${CMAKE_SOURCE_DIR}/connectors/sources/mysql_cdc_source/src)
sluice_unit_tests(connectors/mysql_cdc sluice::sdk sluice_sql_tokens)
target_sources(unit_connectors_mysql_cdc PRIVATE ${mysql_source}/binlog/column.cpp ${mysql_source}/cascades/key_graph.cpp
  ${mysql_source}/cascades/planner.cpp ${mysql_source}/ddl/foreign_key.cpp ${mysql_source}/ddl/tokens.cpp)
target_include_directories(unit_connectors_mysql_cdc PRIVATE ${mysql_source})
