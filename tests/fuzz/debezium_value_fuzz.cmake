# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(debezium_value_fuzz DEPS sluice_debezium)
