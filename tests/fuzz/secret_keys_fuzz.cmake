# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(secret_keys_fuzz DEPS sluice::runtime_config)
