# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq)
sluice_connector_library(sluice_postgres PkgConfig::libpq sluice_cdc sluice_cutover sluice_sql_watch)
