# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(format_libraries REQUIRED protobuf flatbuffers)
sluice_library(runtime_format DEPS sluice::runtime_transform
               PRIVATE_DEPS sluice::sdk_pure sluice::sdk_http OpenSSL::Crypto PkgConfig::re2 ${format_libraries_LINK_LIBRARIES})
