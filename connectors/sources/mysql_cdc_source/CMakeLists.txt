# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmariadb)
sluice_connector(mysql_cdc_source DEPS sluice_mysql sluice_debezium PkgConfig::zstd ZLIB::ZLIB PACKAGE mysql)
file(GLOB parts CONFIGURE_DEPENDS src/*/*.cpp)
target_sources(mysql_cdc_source_objects PRIVATE ${parts})
