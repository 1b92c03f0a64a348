# SPDX-License-Identifier: Apache-2.0
# sluice_python_test(NAME FILE [PYTHON interpreter] [WRAPPER command...] [ARGS argument...]): runs FILE as a module of the package `tests`.
# The default argument is the build directory.
function(sluice_python_test name file)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "PYTHON" "WRAPPER;ARGS")
  if(NOT arg_PYTHON)
    set(arg_PYTHON ${Python3_EXECUTABLE})
  endif()
  if(NOT arg_ARGS)
    set(arg_ARGS ${CMAKE_BINARY_DIR})
  endif()
  cmake_path(ABSOLUTE_PATH file NORMALIZE)
  cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
  cmake_path(REMOVE_EXTENSION file)
  string(REPLACE / . module ${file})
  add_test(NAME ${name} COMMAND env PYTHONPATH=${CMAKE_SOURCE_DIR} ${arg_WRAPPER} ${arg_PYTHON} -m ${module} ${arg_ARGS})
endfunction()

add_test(NAME Style.HoldsForTheWholeTree COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/style_test.py ${CMAKE_SOURCE_DIR})
add_test(NAME Style.ArchitectureTableIsTrue COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/architecture_test.py ${CMAKE_SOURCE_DIR})
add_test(NAME Style.GuideNamesTestsThatExist COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/guide_test.py ${CMAKE_SOURCE_DIR})
add_test(NAME Style.DocumentationLinksResolve COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/links_test.py)
add_test(NAME Style.PythonUsesTheTestKit COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/unit/style/kit_test.py)
add_test(NAME Style.CiSelectsSuites WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  COMMAND env PYTHONPATH=.ci ${Python3_EXECUTABLE} tests/unit/style/suites_test.py ${CMAKE_BINARY_DIR})
set_tests_properties(Style.PythonUsesTheTestKit Style.CiSelectsSuites Style.DocumentationLinksResolve Style.HoldsForTheWholeTree Style.ArchitectureTableIsTrue Style.GuideNamesTestsThatExist PROPERTIES LABELS "style")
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
set_tests_properties(Crash.stop_test Faults.http_sink Faults.cancel PROPERTIES LABELS "integration" TIMEOUT 300)
sluice_add_subdirectories()
