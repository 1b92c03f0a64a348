# SPDX-License-Identifier: Apache-2.0
sluice_python_test(States.inventory inventory_test.py)
set_tests_properties(States.inventory PROPERTIES LABELS "integration;compat")

# sluice_states_test(SYSTEM LABELS PLUGIN): runs SYSTEM_samples.py if PLUGIN is built. Only Debian's interpreter finds Debian's modules.
function(sluice_states_test system labels plugin)
  if(TARGET ${plugin})
    sluice_python_test(States.${system} states_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${system})
    set_tests_properties(States.${system} PROPERTIES LABELS "${labels}" TIMEOUT 900)
  endif()
endfunction()

sluice_states_test(local "integration;compat" file_source)
sluice_states_test(webapi "integration;compat" http_source)
foreach(system mqtt mysql nats postgres redis)
  sluice_states_test(${system} "integration;compat" ${system}_sink)
endforeach()
foreach(system clickhouse influxdb kafka mongodb s3)
  sluice_states_test(${system} servers ${system}_sink)
endforeach()
sluice_states_test(kafka_backend servers kafka_sink)
sluice_states_test(opensearch servers elasticsearch_sink)
