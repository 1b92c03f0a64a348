# SPDX-License-Identifier: Apache-2.0
# Builds the SDK's example, and its conformance tests, with its own CMakeLists.txt.
sluice_require_libraries(hiredis)
set(sluice-sdk_DIR ${CMAKE_SOURCE_DIR}/templates/in_tree)
add_subdirectory(${CMAKE_SOURCE_DIR}/sdk/examples/hiredis_sink project)
set_target_properties(hiredis_sink PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
set_property(GLOBAL APPEND PROPERTY SLUICE_UNIT_TESTS hiredis_sink_test)
sluice_only_in(test_helpers hiredis_sink)

sluice_python_test(Hiredis.outages outages_test.py)
