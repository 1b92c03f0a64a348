# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_transform DEPS sluice::codec_value sluice::core_base sluice::core_entry sluice::runtime_base sluice::runtime_changes
               PRIVATE_DEPS sluice::sdk_pure Boost::json OpenSSL::Crypto PkgConfig::re2 ${CCTZ_LIBRARY})
include(${CMAKE_SOURCE_DIR}/cmake/embed_files.cmake)
sluice_embed_files(sluice_runtime_transform python_worker guard.py=${CMAKE_CURRENT_SOURCE_DIR}/python/_sluice_guard.py
                   worker.py=${CMAKE_CURRENT_SOURCE_DIR}/python/transform_worker.py)

sluice_add_subdirectories()
