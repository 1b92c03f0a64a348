# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq)
sluice_connector(postgres_cdc_source DEPS sluice_postgres sluice_pg_dump sluice_debezium PACKAGE postgres)
file(GLOB parts CONFIGURE_DEPENDS src/*/*.cpp)
target_sources(postgres_cdc_source_objects PRIVATE ${parts})
