# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_bench DEPS sluice::core_base sluice::runtime_plugin sluice::runtime_config PRIVATE_DEPS sluice::core_log sluice::core_storage sluice::core_node sluice::core_client sluice::runtime_pipeline sluice::runtime_http sluice::runtime_transform Boost::json sluice::sdk_http)
