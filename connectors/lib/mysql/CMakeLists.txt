# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmariadb)
sluice_connector_library(sluice_mysql PkgConfig::libmariadb sluice_cutover sluice_sql sluice_sql_watch)
