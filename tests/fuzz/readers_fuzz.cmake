# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(readers_fuzz DEPS sluice_readers)
