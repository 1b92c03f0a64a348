# SPDX-License-Identifier: Apache-2.0
add_executable(kafka_store_test store_test.cpp ${CMAKE_SOURCE_DIR}/tests/unit/runtime/store/store_contract.cpp)
target_link_libraries(kafka_store_test PRIVATE sluice::runtime_kafka_store GTest::gmock GTest::gtest_main)
sluice_use_pch(kafka_store_test sluice_test_pch)
sluice_only_in(suite_programs kafka_store_test)

# One CTest test, so that all cases share one broker.
sluice_python_test(Kafka.backend backend_test.py)
sluice_python_test(Kafka.secrets secrets_test.py)
