# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(format_libraries REQUIRED protobuf flatbuffers)
find_library(CSV_LIBRARY csv REQUIRED)
sluice_library(runtime_format DEPS sluice::runtime_transform
               PRIVATE_DEPS sluice::sdk_pure sluice::sdk_http OpenSSL::Crypto ${CSV_LIBRARY} ${format_libraries_LINK_LIBRARIES})
