# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(server_identity_fuzz DEPS sluice::runtime_config)
