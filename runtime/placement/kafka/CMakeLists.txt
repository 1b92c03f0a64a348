# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_workers DEPS sluice::core_node sluice::runtime_placement sluice::runtime_store PRIVATE_DEPS sluice::runtime_definitions Boost::json)
