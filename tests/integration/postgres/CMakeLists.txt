# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq)

# Each connector's cases share one server, so a whole binary is one CTest test.
foreach(name sink source cdc_source)
  add_executable(postgres_${name}_test ${name}_test.cpp)
  target_link_libraries(postgres_${name}_test PRIVATE postgres_${name}_objects sluice::sdk_testing GTest::gmock GTest::gtest_main)
  target_compile_definitions(postgres_${name}_test PRIVATE SLUICE_CONNECTORS_DIR="${CMAKE_SOURCE_DIR}/connectors")
  sluice_use_pch(postgres_${name}_test sluice_test_pch)
  sluice_python_test(Postgres.${name} ../../support/postgres_server.py ARGS $<TARGET_FILE:postgres_${name}_test>)
endforeach()
sluice_python_test(Postgres.daemon daemon_test.py)
sluice_python_test(Postgres.cluster cluster_test.py)
sluice_python_test(Postgres.mirror ../../support/postgres_mirror.py ARGS ${CMAKE_BINARY_DIR} --accounts 10000 --rate 100)

get_directory_property(tests TESTS)
set_tests_properties(${tests} PROPERTIES LABELS integration TIMEOUT 400)
