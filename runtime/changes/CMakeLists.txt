# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_changes DEPS sluice::core_base sluice::core_entry sluice::runtime_base sluice::sdk_abi PRIVATE_DEPS Boost::json)
