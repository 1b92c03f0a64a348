# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_pipeline DEPS sluice::runtime_store sluice::runtime_base sluice::runtime_changes sluice::runtime_config sluice::runtime_contract sluice::runtime_isolation sluice::runtime_plugin sluice::sdk_abi sluice::sdk_pure PRIVATE_DEPS Boost::json OpenSSL::Crypto)
