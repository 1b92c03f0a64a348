# SPDX-License-Identifier: Apache-2.0
sluice_test(simulation_transactions LABELS simulation TIMEOUT 900
  DEPS sluice::core_backup sluice::core_client sluice::runtime_kafka_groups sluice::sim_storage)
