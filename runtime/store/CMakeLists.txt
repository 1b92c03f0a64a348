# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_store DEPS sluice::core_client PRIVATE_DEPS sluice::runtime_base sluice::runtime_config)
