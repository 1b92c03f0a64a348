# SPDX-License-Identifier: Apache-2.0
add_test(NAME Style.HoldsForTheWholeTree COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/style_test.py ${CMAKE_SOURCE_DIR})
add_test(NAME Style.ArchitectureTableIsTrue COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/architecture_test.py ${CMAKE_SOURCE_DIR})
add_test(NAME Style.GuideNamesTestsThatExist COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/guide_test.py ${CMAKE_SOURCE_DIR})
add_test(NAME Style.DocumentationLinksResolve COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/links_test.py)
add_test(NAME Style.CiSelectsSuites COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/suites_test.py)
set_tests_properties(Style.CiSelectsSuites Style.DocumentationLinksResolve Style.HoldsForTheWholeTree Style.ArchitectureTableIsTrue Style.GuideNamesTestsThatExist PROPERTIES LABELS "style")
add_test(NAME Style.PureFoldersCallNothingElse
  COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/pure_symbols_test.py ${CMAKE_BINARY_DIR})
add_test(NAME Style.ConnectorsShareTheirRetryKeys
  COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/retry_keys_test.py ${CMAKE_BINARY_DIR})
set_tests_properties(Style.PureFoldersCallNothingElse Style.ConnectorsShareTheirRetryKeys PROPERTIES LABELS "style")
# The daemon from outside: how it leaves, and what a bad back end does to it.
add_test(NAME Crash.stop_test COMMAND ${CMAKE_COMMAND} -E env SLUICE_BUILD=${CMAKE_BINARY_DIR}
  ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/crash/stop_test.py)
add_test(NAME Faults.http_sink COMMAND ${CMAKE_COMMAND} -E env SLUICE_BUILD=${CMAKE_BINARY_DIR}
  ${Python3_EXECUTABLE} ${CMAKE_SOURCE_DIR}/tests/integration/faults/http_sink_faults_test.py)
add_executable(cancel_probe integration/faults/cancel_probe.cpp)
target_link_libraries(cancel_probe PRIVATE sluice::sdk)
add_test(NAME Faults.cancel
  COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/integration/faults/cancel_test.py $<TARGET_FILE:cancel_probe>)
set_tests_properties(Crash.stop_test Faults.http_sink Faults.cancel PROPERTIES LABELS "integration" TIMEOUT 300)
sluice_add_subdirectories()
