# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libcrypto libzstd pugixml)
add_library(sluice_s3 STATIC client.cpp client_settings.cpp credentials.cpp responses.cpp signature.cpp)
target_include_directories(sluice_s3 PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(sluice_s3 PUBLIC sluice::sdk fmt::fmt PRIVATE PkgConfig::libcrypto PkgConfig::pugixml)
sluice_plugin_code(sluice_s3)
