# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq)
set(scripts ${CMAKE_SOURCE_DIR}/scripts/lib)

# Each connector's cases share one server, so a whole binary is one CTest test.
foreach(name sink source cdc_source)
  add_executable(postgres_${name}_test ${name}_test.cpp)
  target_link_libraries(postgres_${name}_test PRIVATE postgres_${name}_objects sluice::sdk_testing GTest::gmock GTest::gtest_main)
  target_compile_definitions(postgres_${name}_test PRIVATE SLUICE_CONNECTORS_DIR="${CMAKE_SOURCE_DIR}/connectors")
  sluice_use_pch(postgres_${name}_test sluice_test_pch)
  add_test(NAME Postgres.${name} COMMAND Python3::Interpreter ${scripts}/postgres_server.py $<TARGET_FILE:postgres_${name}_test>)
endforeach()
add_test(NAME Postgres.daemon COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/daemon_test.py ${CMAKE_BINARY_DIR})
add_test(NAME Postgres.cluster COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/cluster_test.py ${CMAKE_BINARY_DIR})
add_test(NAME Postgres.mirror COMMAND Python3::Interpreter ${scripts}/postgres_mirror.py ${CMAKE_BINARY_DIR} --accounts 10000 --rate 100)

get_directory_property(tests TESTS)
set_tests_properties(${tests} PROPERTIES LABELS integration TIMEOUT 400)
