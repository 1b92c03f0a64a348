# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(rdkafka libcrypto pugixml re2)
foreach(name sink source)
  add_executable(kafka_${name}_test ${name}_test.cpp)
  target_link_libraries(kafka_${name}_test PRIVATE kafka_${name}_objects sluice::sdk_testing fmt::fmt GTest::gmock GTest::gtest_main)
  sluice_use_pch(kafka_${name}_test sluice_test_pch)
  add_test(NAME Kafka.${name}_settings COMMAND kafka_${name}_test --gtest_filter=Settings.*)
  set_tests_properties(Kafka.${name}_settings PROPERTIES LABELS "integration;offline")
endforeach()
target_sources(kafka_source_test PRIVATE gaps_test.cpp)

# One CTest test, so that all cases share one broker.
sluice_python_test(Kafka.broker kafka_test.py)
