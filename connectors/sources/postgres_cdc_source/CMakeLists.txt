# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq)
sluice_connector(postgres_cdc_source DEPS sluice_postgres PACKAGE postgres)
