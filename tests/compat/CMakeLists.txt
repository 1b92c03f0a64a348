# SPDX-License-Identifier: Apache-2.0
add_subdirectory(states)

foreach(name backup_test cluster_test config_test data_test surface_test topic_configs_test)
  sluice_python_test(Compat.${name} ${name}.py)
  set_tests_properties(Compat.${name} PROPERTIES LABELS "integration;compat" TIMEOUT 1200)
endforeach()
sluice_python_test(Compat.python_sdk python_sdk_test.py PYTHON /usr/bin/python3)
set_tests_properties(Compat.python_sdk PROPERTIES LABELS "integration;compat" TIMEOUT 1200)
sluice_python_test(Compat.kafka_surface kafka_surface_test.py)
set_tests_properties(Compat.kafka_surface PROPERTIES LABELS servers TIMEOUT 600)

# Connectors scaffolded by the releases build against today's SDK with their own CMakeLists.txt, and pass their own tests.
foreach(release c36166b aeaeaf7 3522de02 055c8a1a 159045b9 d7eadeb5)
  file(ARCHIVE_EXTRACT INPUT ${CMAKE_CURRENT_SOURCE_DIR}/${release}/scaffolds.tar.xz DESTINATION ${CMAKE_CURRENT_BINARY_DIR}/scaffolds)
endforeach()
set(sluice-sdk_DIR ${CMAKE_SOURCE_DIR}/templates/in_tree)
set(CMAKE_CXX_STANDARD 20)
foreach(name released_sink released_source aeaeaf7_sink aeaeaf7_source r3522de02_sink r3522de02_source r055c8a1a_sink r055c8a1a_source
    r159045b9_sink r159045b9_source rd7eadeb5_sink rd7eadeb5_source)
  add_subdirectory(${CMAKE_CURRENT_BINARY_DIR}/scaffolds/${name} ${name})
  set_property(GLOBAL APPEND PROPERTY SLUICE_UNIT_TESTS ${name}_test)
endforeach()
add_dependencies(test_helpers rd7eadeb5_sink rd7eadeb5_source)  # States.scaffolds runs them
# A mirror sink's project has tests only when it is built on its own, so these are only compiled and linked.
foreach(name r055c8a1a_mirror r159045b9_mirror rd7eadeb5_mirror)
  add_subdirectory(${CMAKE_CURRENT_BINARY_DIR}/scaffolds/${name} ${name})
endforeach()
