# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(http_connectors_fuzz DEPS sluice::sdk)
foreach(file sources/http_source/src/json_outline sources/http_source/src/page sources/http_source/src/position
             sinks/influxdb_sink/src/timestamp)
  target_sources(http_connectors_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/${file}.cpp)
endforeach()
