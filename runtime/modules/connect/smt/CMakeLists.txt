# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_smt DEPS sluice::module_formats PRIVATE_DEPS sluice::sdk_pure sluice::sdk_http OpenSSL::Crypto PkgConfig::re2)
