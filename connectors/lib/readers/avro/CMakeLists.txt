# SPDX-License-Identifier: Apache-2.0
# The codec is compiled again, because the daemon's copy shares a translation unit with the transform steps.
file(GLOB_RECURSE codec_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/codec/*.cpp)
add_library(sluice_avro_datum STATIC datum_reader.cpp ${codec_sources})
target_include_directories(sluice_avro_datum PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(sluice_avro_datum PRIVATE sluice::core_base sluice::sdk_pure Boost::json OpenSSL::Crypto fmt::fmt)
sluice_use_pch(sluice_avro_datum sluice_pch)
