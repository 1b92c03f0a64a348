# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libcrypto pugixml)
# One binary tests the four HTTP-based connectors. Each plugin.cpp defines the same entry point, so those files are left out.
set(patterns *_test.cpp)
foreach(connector sinks/clickhouse_sink sinks/elasticsearch_sink sinks/influxdb_sink sources/http_source)
  list(APPEND patterns ${CMAKE_SOURCE_DIR}/connectors/${connector}/src/*.cpp)
endforeach()
file(GLOB sources CONFIGURE_DEPENDS ${patterns})
list(FILTER sources EXCLUDE REGEX "/plugin\\.cpp$")
add_executable(http_connectors_test ${sources})
set_target_properties(http_connectors_test PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
target_include_directories(http_connectors_test PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(http_connectors_test PRIVATE sluice::sdk_testing sluice_aws sluice_documents sluice_influxdb fmt::fmt
  GTest::gmock GTest::gtest_main)
sluice_use_pch(http_connectors_test sluice_test_pch)

# The adapters run the suites that need a server.
add_test(NAME HttpConnectors.offline COMMAND http_connectors_test --gtest_filter=-*Clickhouse*:*Elasticsearch*:*Influxdb*)
set_tests_properties(HttpConnectors.offline PROPERTIES LABELS "integration;offline" TIMEOUT 900)
sluice_catalogue_test()
sluice_python_test(HttpConnectors.recipes recipes_test.py)
