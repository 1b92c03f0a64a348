# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq)
sluice_connector(postgres_source DEPS sluice_postgres sluice_sql_polling PACKAGE postgres)
