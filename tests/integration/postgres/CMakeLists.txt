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

# sluice_mirror_test(NAME FILE VERSION...): runs on Debian's server, and in the suite `postgres` on these versions of conda-forge.
# Only Debian's interpreter finds psycopg2.
function(sluice_mirror_test name file)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "ARGS")
  sluice_python_test(Postgres.${name} ${file} PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${arg_ARGS})
  set_tests_properties(Postgres.${name} PROPERTIES LABELS integration TIMEOUT 900)
  foreach(version IN LISTS arg_UNPARSED_ARGUMENTS)
    sluice_python_test(Postgres${version}.${name} ${file} PYTHON /usr/bin/python3 WRAPPER SLUICE_TEST_POSTGRES=${version}
                       ARGS ${CMAKE_BINARY_DIR} ${arg_ARGS})
    set_tests_properties(Postgres${version}.${name} PROPERTIES LABELS servers TIMEOUT 900)
  endforeach()
endfunction()

get_directory_property(tests TESTS)
set_tests_properties(${tests} PROPERTIES LABELS integration TIMEOUT 400)

sluice_mirror_test(availability availability_test.py 18)
sluice_mirror_test(capture capture_test.py 13 18)
sluice_mirror_test(dumped_schema dumped_schema_test.py 13 18)
sluice_mirror_test(edge_cases edge_cases_test.py)
sluice_mirror_test(large_events large_events_test.py)
sluice_mirror_test(polling polling_test.py)
sluice_mirror_test(random_migrations random_migrations.py 13 18 ARGS --seed 1 --seeds 4 --jobs 2)
sluice_mirror_test(reported_situations reported_situations_test.py 13 18)
sluice_mirror_test(schema_change schema_change_test.py 18)
sluice_mirror_test(snapshot snapshot_test.py)
sluice_mirror_test(target target_test.py)
sluice_mirror_test(verify verify_test.py 13 18)
sluice_mirror_test(whole_transactions whole_transactions_test.py)
