# SPDX-License-Identifier: Apache-2.0
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
list(FILTER sources EXCLUDE REGEX "/schema_agreement_test\\.cpp$")
sluice_test(integration_pipeline LABELS integration TIMEOUT 360 SOURCES ${sources} DEPS sluice::runtime_pipeline sluice::core_client sluice::core_node)

# This test has its own binary because it needs every connector, which the TSan build of integration_pipeline does not.
sluice_test(integration_schemas LABELS integration TIMEOUT 360 SOURCES schema_agreement_test.cpp DEPS sluice::runtime_config sluice::runtime_plugin)
get_property(connectors GLOBAL PROPERTY SLUICE_CONNECTORS)
set(plugin_files)
foreach(connector IN LISTS connectors)
  list(APPEND plugin_files $<TARGET_FILE:${connector}>)
endforeach()
add_dependencies(integration_schemas ${connectors})
target_compile_definitions(integration_schemas PRIVATE SLUICE_PLUGIN_FILES="$<JOIN:${plugin_files},:>")

# The SDK's side lives in a library of its own, as it does in the daemon.
if(TARGET integration_pipeline)
  foreach(plugin second_chance lists_source)
    add_library(${plugin} MODULE plugins/${plugin}.cpp)
    set_target_properties(${plugin} PROPERTIES PREFIX "" CXX_STANDARD 20 CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON
      UNITY_BUILD OFF LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
    target_link_libraries(${plugin} PRIVATE sluice::sdk)
    target_link_options(${plugin} PRIVATE -Wl,--version-script=${CMAKE_SOURCE_DIR}/sdk/cmake/plugin.version)
  endforeach()
  add_dependencies(integration_pipeline second_chance lists_source)
  target_compile_definitions(integration_pipeline PRIVATE SLUICE_SECOND_CHANCE_PLUGIN="$<TARGET_FILE:second_chance>"
    SLUICE_LISTS_PLUGIN="$<TARGET_FILE:lists_source>")
endif()
