# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(connect_config_fuzz DEPS sluice::runtime_connect)
