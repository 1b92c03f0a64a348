# SPDX-License-Identifier: Apache-2.0
find_library(SNAPPY_LIBRARY snappy REQUIRED)
add_subdirectory(avro)
sluice_connector_library(sluice_readers sluice_columnar)
target_link_libraries(sluice_readers PRIVATE sluice_avro_datum ${SNAPPY_LIBRARY} PkgConfig::re2 PkgConfig::zstd PkgConfig::xxhash ZLIB::ZLIB)
file(GLOB nested_sources CONFIGURE_DEPENDS plan/*.cpp selection/*.cpp survey/*.cpp)
target_sources(sluice_readers PRIVATE ${nested_sources})
