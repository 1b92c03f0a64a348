# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_config DEPS sluice::core_base sluice::core_client sluice::runtime_base sluice::sdk_pure sluice::runtime_transform Boost::json PRIVATE_DEPS PkgConfig::re2 PkgConfig::tomlplusplus OpenSSL::Crypto)
