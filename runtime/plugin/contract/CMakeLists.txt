# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_contract DEPS sluice::core_base sluice::runtime_base sluice::runtime_plugin sluice::sdk_abi)
