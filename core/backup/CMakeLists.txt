# SPDX-License-Identifier: Apache-2.0
sluice_library(core_backup DEPS sluice::core_node PRIVATE_DEPS sluice::core_client)
