# SPDX-License-Identifier: Apache-2.0
set(suite_test_timeout 1800)

# `.ci/run` also follows the printed commands of `sluice new` with scaffold_test.py, once per compiler.
sluice_python_test(Scaffold.RetriesUntilTheBackEndStarts connect_test.py)

set(with_python_sdk WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
sluice_python_test(Scaffold.HttpConnectorsBehaveAlike web_api_test.py ${with_python_sdk})
sluice_python_test(Scaffold.AFeedMissesNothing feed_test.py ${with_python_sdk})
add_library(feed_source_example OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/sdk/examples/feed_source.cpp)  # for the linter
target_link_libraries(feed_source_example PRIVATE sluice::sdk)

sluice_python_test(Scaffold.AMirrorPassesTheSuite mirror_test.py)
add_library(sqlite_mirror_example OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/sdk/examples/sqlite_mirror.cpp)  # for the linter
target_link_libraries(sqlite_mirror_example PRIVATE sluice::sdk_mirror SQLite3::SQLite3)

sluice_python_test(Scaffold.AListenerNeedsOnlyTheSdk listener_test.py)
add_library(listener_source_example OBJECT EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/sdk/examples/listener_source.cpp)  # for the linter
target_link_libraries(listener_source_example PRIVATE sluice::sdk_listener)

add_executable(field_reports_test field_reports_test.cpp)
target_link_libraries(field_reports_test PRIVATE sluice::sdk_testing GTest::gmock GTest::gtest_main)
gtest_discover_tests(field_reports_test DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60 PROPERTIES TIMEOUT 180 LABELS integration)

sluice_python_test(Scaffold.TestsTheAuthorsCode editing_test.py)
sluice_python_test(Scaffold.ACancelEndsTheCall cancel_test.py)
sluice_python_test(Scaffold.HeaderExamplesCompile header_examples_test.py)
sluice_python_test(Scaffold.InstallsAsAProject install_test.py ${with_python_sdk})
