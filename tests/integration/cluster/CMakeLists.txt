# SPDX-License-Identifier: Apache-2.0
file(GLOB cluster_tests CONFIGURE_DEPENDS *_test.py)
foreach(file IN LISTS cluster_tests)
  get_filename_component(name ${file} NAME_WE)
  sluice_python_test(Cluster.${name} ${file})
endforeach()

# Releases of one plugin, for the upgrade tests. 2.0.0 has a higher state version.
foreach(version 1.9.0 1.10.0 2.0.0)
  set(target lists_${version})
  add_library(${target} MODULE ../pipeline/plugins/lists_source.cpp)
  set_target_properties(${target} PROPERTIES PREFIX "" CXX_STANDARD 20 CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON
    UNITY_BUILD OFF LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
  target_compile_definitions(${target} PRIVATE LISTS_VERSION="${version}")
  target_link_libraries(${target} PRIVATE sluice::sdk)
  target_link_options(${target} PRIVATE -Wl,--version-script=${CMAKE_SOURCE_DIR}/sdk/cmake/plugin.version)
  sluice_only_in(test_helpers ${target})
endforeach()
