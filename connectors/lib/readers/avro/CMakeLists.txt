# SPDX-License-Identifier: Apache-2.0
# The daemon's Avro sources are compiled again, so that a plugin gets them without Protobuf, FlatBuffers and the transform steps.
set(transform ${CMAKE_SOURCE_DIR}/runtime/transform)
file(GLOB avro_sources CONFIGURE_DEPENDS ${transform}/format/avro/*.cpp)
add_library(sluice_avro_datum STATIC datum_reader.cpp ${avro_sources}
  ${transform}/format/connect/connect_types.cpp ${transform}/format/postgres_text.cpp ${transform}/format/schema.cpp ${transform}/format/unscaled.cpp
  ${transform}/format/columns/avro_columns.cpp ${transform}/decimal.cpp ${transform}/json.cpp ${transform}/json_writer.cpp ${transform}/value.cpp)
target_include_directories(sluice_avro_datum PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(sluice_avro_datum PRIVATE sluice::core_base sluice::sdk_pure Boost::json OpenSSL::Crypto fmt::fmt)
sluice_use_pch(sluice_avro_datum sluice_pch)
