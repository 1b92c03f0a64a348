# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(mirror_fuzz DEPS sluice::sdk fmt::fmt)
foreach(file cdc/name_pattern cdc/table_info sql/mirror/record_pack sql/mirror/tracked_table)
  target_sources(mirror_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/connectors/lib/${file}.cpp)
endforeach()
