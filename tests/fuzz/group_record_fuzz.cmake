# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(group_record_fuzz DEPS sluice::runtime_kafka_groups)
