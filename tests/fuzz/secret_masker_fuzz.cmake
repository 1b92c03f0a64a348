# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(secret_masker_fuzz DEPS sluice::runtime_base)
