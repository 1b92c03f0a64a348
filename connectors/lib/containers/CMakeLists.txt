# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libzip expat)
sluice_connector_library(sluice_containers sluice_readers)
target_link_libraries(sluice_containers PRIVATE PkgConfig::libzip PkgConfig::expat PkgConfig::xxhash ${CMAKE_DL_LIBS})
# Every build of file_source needs this library, and one unit compiles fastest.
set_target_properties(sluice_containers PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
