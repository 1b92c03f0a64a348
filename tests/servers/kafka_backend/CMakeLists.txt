# SPDX-License-Identifier: Apache-2.0
add_executable(kafka_store_test store_test.cpp ${CMAKE_SOURCE_DIR}/tests/unit/runtime/store/store_contract.cpp)
target_link_libraries(kafka_store_test PRIVATE sluice::runtime_store GTest::gmock GTest::gtest_main)
sluice_use_pch(kafka_store_test sluice_test_pch)

# One CTest test, so that all cases share one broker.
add_test(NAME Kafka.backend COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/backend_test.py ${CMAKE_BINARY_DIR})
set_tests_properties(Kafka.backend PROPERTIES LABELS servers TIMEOUT 900)
