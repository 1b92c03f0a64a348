# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(taps_fuzz DEPS sluice::sdk fmt::fmt)
foreach(file lib/taps/column_value lib/taps/json_schema lib/taps/json_text lib/taps/protocol lib/taps/secret_mask lib/taps/settings
             lib/taps/streams
             sources/singer_source/src/singer_catalog sources/singer_source/src/singer_protocol
             sources/airbyte_source/src/airbyte_protocol sources/airbyte_source/src/airbyte_state)
  target_sources(taps_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/${file}.cpp)
endforeach()
