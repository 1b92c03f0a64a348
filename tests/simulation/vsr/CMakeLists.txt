# SPDX-License-Identifier: Apache-2.0
add_library(sluice_sim_vsr STATIC chaos.cpp checks.cpp cluster.cpp cluster_checkpoint.cpp cluster_clients.cpp cluster_disk.cpp cluster_time.cpp describe.cpp requests.cpp state.cpp world.cpp
  world_chaos.cpp)
target_include_directories(sluice_sim_vsr PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(sluice_sim_vsr PUBLIC sluice::core_vsr sluice::core_metadata sluice::core_partition)
sluice_use_pch(sluice_sim_vsr sluice_pch)
add_library(sluice::sim_vsr ALIAS sluice_sim_vsr)
sluice_test(simulation_vsr LABELS simulation TIMEOUT 900 SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/replicas_test.cpp DEPS sluice::sim_vsr)
add_executable(sluice-sim sluice_sim.cpp)
target_link_libraries(sluice-sim PRIVATE sluice::sim_vsr sluice::sim_node CLI11::CLI11)
sluice_use_pch(sluice-sim sluice_pch)
# A few seeds of the program itself: its exit code also says whether enough happened.
add_test(NAME simulation_vsr.sluice_sim COMMAND sluice-sim --first-seed 1 --seeds 50)
add_test(NAME simulation_vsr.overload COMMAND sluice-sim --overload --first-seed 1 --seeds 50)
set_tests_properties(simulation_vsr.sluice_sim simulation_vsr.overload PROPERTIES LABELS sweep TIMEOUT 900)
set_property(GLOBAL APPEND PROPERTY SLUICE_SWEEPS sluice-sim)
