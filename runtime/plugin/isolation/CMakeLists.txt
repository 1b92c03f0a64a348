# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_isolation DEPS sluice::core_base sluice::core_entry sluice::runtime_plugin sluice::sdk_abi)
