# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(smt_fuzz DEPS sluice::runtime_smt)
sluice_fuzzer(avro_converter_fuzz DEPS sluice::runtime_smt)
