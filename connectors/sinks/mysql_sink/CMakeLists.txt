# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmariadb)
sluice_connector(mysql_sink DEPS sluice_mysql sluice_sql PACKAGE mysql)
