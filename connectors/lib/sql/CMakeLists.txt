# SPDX-License-Identifier: Apache-2.0
sluice_connector_library(sluice_sql sluice_offsets sluice_cdc sluice_rows sluice_tables sluice_upserts)
file(GLOB mirror_sources CONFIGURE_DEPENDS mirror/*.cpp)
target_sources(sluice_sql PRIVATE ${mirror_sources})
add_subdirectory(polling)
add_subdirectory(tokens)
add_subdirectory(watch)
