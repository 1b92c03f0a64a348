# SPDX-License-Identifier: Apache-2.0
if(TARGET sluice_s3)
  sluice_fuzzer(s3_fuzz DEPS sluice_s3 sluice_columnar)
  target_sources(s3_fuzz PRIVATE
    ${CMAKE_SOURCE_DIR}/connectors/sinks/s3_sink/src/connect_value.cpp ${CMAKE_SOURCE_DIR}/connectors/sinks/s3_sink/src/object_template.cpp
    ${CMAKE_SOURCE_DIR}/connectors/sinks/s3_sink/src/key_template.cpp ${CMAKE_SOURCE_DIR}/connectors/sources/s3_source/src/source_state.cpp
    ${CMAKE_SOURCE_DIR}/connectors/sinks/s3_sink/src/announcement.cpp ${CMAKE_SOURCE_DIR}/connectors/sources/s3_source/src/set_sketch.cpp)
endif()
