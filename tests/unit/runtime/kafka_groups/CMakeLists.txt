# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(runtime/kafka_groups sluice::runtime_kafka_groups)
