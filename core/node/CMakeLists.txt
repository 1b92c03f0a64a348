# SPDX-License-Identifier: Apache-2.0
sluice_library(core_node DEPS sluice::core_base sluice::core_entry sluice::core_storage sluice::core_log sluice::core_metadata sluice::core_partition sluice::core_vsr sluice::core_bus Threads::Threads PRIVATE_DEPS Boost::headers)
