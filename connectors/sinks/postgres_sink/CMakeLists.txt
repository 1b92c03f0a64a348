# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq)
sluice_connector(postgres_sink DEPS sluice_postgres sluice_pg_dump sluice_sql PACKAGE postgres)
