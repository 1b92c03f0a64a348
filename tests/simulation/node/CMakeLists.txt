# SPDX-License-Identifier: Apache-2.0
add_library(sluice_sim_node STATIC group_damage.cpp group_node.cpp group_rest.cpp group_run.cpp group_world.cpp overload_world.cpp routed_node.cpp)
target_include_directories(sluice_sim_node PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(sluice_sim_node PUBLIC sluice::core_node sluice::sim_storage sluice::sim_vsr)
sluice_use_pch(sluice_sim_node sluice_pch)
add_library(sluice::sim_node ALIAS sluice_sim_node)
sluice_test(simulation_node LABELS simulation TIMEOUT 900 SOURCES every_fault_test.cpp host_promises.cpp host_world.cpp several_hosts_test.cpp several_replicas_test.cpp
  state_log_test.cpp overload_test.cpp routed_world.cpp routed_world_test.cpp DEPS sluice::sim_node)
sluice_test(simulation_compaction LABELS simulation TIMEOUT 900 SOURCES compaction_test.cpp DEPS sluice::core_client sluice::sim_storage sluice::sim_vsr)
