# SPDX-License-Identifier: Apache-2.0

# sluice_connector_library(sluice_sql LIBRARY…): a static library of the current folder's sources, for plugins.
function(sluice_connector_library name)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
  add_library(${name} STATIC ${sources})
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PUBLIC sluice::sdk ${ARGN} fmt::fmt)
  sluice_plugin_code(${name})
endfunction()

sluice_add_subdirectories()
