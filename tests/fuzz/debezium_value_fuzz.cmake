# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(debezium_value_fuzz DEPS sluice::sdk_mirror fmt::fmt)
foreach(file cdc/name_pattern debezium/binary debezium/field debezium/losses debezium/numbers debezium/table_encoder
             debezium/times debezium/values)
  target_sources(debezium_value_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/lib/${file}.cpp)
endforeach()
