# SPDX-License-Identifier: Apache-2.0
include(python_tests.cmake)
# The suites load these plugins of the default build.
add_dependencies(test_helpers broken_borrows broken_hangs_while_loading broken_ignores_cancel broken_unruly lists_source mirror_template)

add_test(NAME Style.HoldsForTheWholeTree COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/style_test.py ${CMAKE_SOURCE_DIR})
add_test(NAME Style.ArchitectureTableIsTrue COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/architecture_test.py ${CMAKE_SOURCE_DIR})
add_test(NAME Style.GuideNamesTestsThatExist COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/guide_test.py ${CMAKE_SOURCE_DIR})
add_test(NAME Style.DocumentationLinksResolve COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/links_test.py)
add_test(NAME Style.PythonUsesTheTestKit COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/kit_test.py)
add_test(NAME Style.NoCodeMatchesOwnWording COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/wording_test.py)
add_test(NAME Style.NoConnectorJoinsJson COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/json_joining_test.py)
add_test(NAME Style.WrappersForwardEveryCall COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/forwarding_test.py)
add_test(NAME Style.PythonHasNoImportCycle COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/imports_test.py)
add_test(NAME Style.CiSelectsSuites WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  COMMAND env PYTHONPATH=.ci ${Python3_EXECUTABLE} tests/unit/style/suites_test.py ${CMAKE_BINARY_DIR})
add_test(NAME Style.CiQueueKeepsARecord WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  COMMAND env PYTHONPATH=${CMAKE_SOURCE_DIR}/.ci ${Python3_EXECUTABLE} tests/unit/style/queue_test.py)
add_test(NAME Style.AReleaseHasNoDueChecks WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  COMMAND env PYTHONPATH=.ci ${Python3_EXECUTABLE} tests/unit/style/release_test.py ${CMAKE_BINARY_DIR})
set_tests_properties(Style.CiQueueKeepsARecord Style.NoConnectorJoinsJson Style.PythonHasNoImportCycle Style.WrappersForwardEveryCall Style.AReleaseHasNoDueChecks PROPERTIES LABELS "style")
set_tests_properties(Style.NoCodeMatchesOwnWording Style.PythonUsesTheTestKit Style.CiSelectsSuites Style.DocumentationLinksResolve Style.HoldsForTheWholeTree Style.ArchitectureTableIsTrue Style.GuideNamesTestsThatExist PROPERTIES LABELS "style")
add_test(NAME Style.PureFoldersCallNothingElse
  COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/pure_symbols_test.py ${CMAKE_BINARY_DIR})
add_test(NAME Style.ConnectorsShareTheirRetryKeys
  COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/retry_keys_test.py ${CMAKE_BINARY_DIR})
add_test(NAME Style.ConnectorPagesListTheirSettings
  COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/scripts/lib/settings_tables.py --check ${CMAKE_BINARY_DIR})
sluice_python_test(Style.ConnectorsShareOneVocabulary unit/style/vocabulary_test.py)
set_tests_properties(Style.PureFoldersCallNothingElse Style.ConnectorsShareTheirRetryKeys Style.ConnectorsShareOneVocabulary
  Style.ConnectorPagesListTheirSettings PROPERTIES LABELS "style")
# The daemon from outside: how it leaves, and what a bad back end does to it.
sluice_python_test(Crash.stop_test crash/stop_test.py)
sluice_python_test(Faults.http_sink integration/faults/http_sink_faults_test.py)
add_executable(cancel_probe integration/faults/cancel_probe.cpp)
target_link_libraries(cancel_probe PRIVATE sluice::sdk)
sluice_python_test(Faults.cancel integration/faults/cancel_test.py ARGS $<TARGET_FILE:cancel_probe>)
sluice_add_subdirectories()
