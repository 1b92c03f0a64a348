# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(array_json_fuzz DEPS sluice::sdk)
target_sources(array_json_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/sinks/mysql_sink/src/array_json.cpp)
