# SPDX-License-Identifier: Apache-2.0
set(mysql_source ${CMAKE_SOURCE_DIR}/connectors/sources/mysql_cdc_source/src)
file(GLOB binlog_sources CONFIGURE_DEPENDS ${mysql_source}/binlog/*.cpp ${mysql_source}/ddl/*.cpp)
sluice_fuzzer(binlog_fuzz DEPS sluice::sdk_mirror fmt::fmt PkgConfig::zstd ZLIB::ZLIB)
target_sources(binlog_fuzz PRIVATE ${binlog_sources} ${CMAKE_SOURCE_DIR}/connectors/lib/sql/tokens/tokens.cpp)
target_include_directories(binlog_fuzz PRIVATE ${mysql_source})
