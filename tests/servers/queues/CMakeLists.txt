# SPDX-License-Identifier: Apache-2.0
# One binary for the Redis, MQTT and NATS connectors. It compiles their sources, because each plugin's objects define the same entry point.
sluice_require_libraries(hiredis libmosquitto)
add_executable(queue_connectors_test offline_test.cpp redis_test.cpp mqtt_test.cpp nats_test.cpp)
foreach(system redis mqtt nats)
  foreach(kind source sink)
    target_sources(queue_connectors_test PRIVATE ${CMAKE_SOURCE_DIR}/connectors/${kind}s/${system}_${kind}/src/${system}_${kind}.cpp)
  endforeach()
endforeach()
target_sources(queue_connectors_test PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sources/redis_source/src/trim_watch.cpp
                                            ${CMAKE_SOURCE_DIR}/connectors/sources/mqtt_source/src/queue_watch.cpp
                                            ${CMAKE_SOURCE_DIR}/connectors/sources/nats_source/src/removal_watch.cpp)
target_link_libraries(queue_connectors_test PRIVATE sluice_redis sluice_mqtt sluice_nats sluice::sdk_testing fmt::fmt GTest::gtest_main)
set_target_properties(queue_connectors_test PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
sluice_use_pch(queue_connectors_test sluice_test_pch)

# The adapter of each system runs the other cases against its server.
add_test(NAME Queues.offline COMMAND queue_connectors_test --gtest_filter=Offline.*)
set_tests_properties(Queues.offline PROPERTIES LABELS "integration;offline" TIMEOUT 360)
