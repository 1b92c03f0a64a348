# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq)
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
add_library(sluice_postgres STATIC ${sources})
target_include_directories(sluice_postgres PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(sluice_postgres PUBLIC sluice::sdk PkgConfig::libpq fmt::fmt)
sluice_plugin_code(sluice_postgres)
