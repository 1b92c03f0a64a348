# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(values_fuzz DEPS sluice::sdk)
