# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_connect DEPS sluice::core_base Boost::json
               PRIVATE_DEPS sluice::runtime_base sluice::runtime_smt sluice::runtime_config sluice::runtime_store sluice::sdk_pure PkgConfig::re2)
