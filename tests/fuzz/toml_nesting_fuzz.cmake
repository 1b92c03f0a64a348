# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(toml_nesting_fuzz DEPS sluice::runtime_config)
