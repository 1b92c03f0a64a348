# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(librabbitmq)
sluice_catalogue_test()
sluice_python_test(Amqp.jobs jobs_test.py PYTHON /usr/bin/python3)

# It compiles the connectors' sources, because each plugin's objects define the same entry point.
add_executable(amqp_connectors_test conformance_test.cpp ${CMAKE_SOURCE_DIR}/connectors/sources/amqp_source/src/amqp_source.cpp
                                    ${CMAKE_SOURCE_DIR}/connectors/sinks/amqp_sink/src/amqp_sink.cpp)
target_link_libraries(amqp_connectors_test PRIVATE sluice_amqp sluice::sdk_testing fmt::fmt GTest::gtest_main)
set_target_properties(amqp_connectors_test PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
sluice_use_pch(amqp_connectors_test sluice_test_pch)
sluice_only_in(suite_programs amqp_connectors_test)
