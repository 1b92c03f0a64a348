# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(format_libraries REQUIRED protobuf flatbuffers)
sluice_module(formats DEPS sluice::runtime_transform sluice::codec_binary
  PRIVATE_DEPS sluice::sdk_pure sluice::sdk_http OpenSSL::Crypto PkgConfig::re2 ${format_libraries_LINK_LIBRARIES})
# A daemon without this module does not need the binary codecs.
set_target_properties(sluice_codec_binary PROPERTIES SLUICE_MODULE formats)
