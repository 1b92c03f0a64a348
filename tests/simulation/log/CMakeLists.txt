# SPDX-License-Identifier: Apache-2.0
sluice_test(simulation_log LABELS simulation TIMEOUT 900 DEPS sluice::core_log sluice::sim_storage)
