# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq)
sluice_connector_library(sluice_pg_dump sluice_postgres sluice_process)
