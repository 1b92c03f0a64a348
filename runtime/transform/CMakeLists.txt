# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_transform DEPS sluice::core_base sluice::core_entry sluice::runtime_base
               PRIVATE_DEPS sluice::sdk_pure Boost::json OpenSSL::Crypto PkgConfig::re2 ${CCTZ_LIBRARY})

sluice_add_subdirectories()
