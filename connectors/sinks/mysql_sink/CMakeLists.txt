# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmariadb)
sluice_connector(mysql_sink DEPS sluice_mysql sluice_sql PACKAGE mysql)
file(GLOB parts CONFIGURE_DEPENDS src/*/*.cpp)
target_sources(mysql_sink_objects PRIVATE ${parts})
