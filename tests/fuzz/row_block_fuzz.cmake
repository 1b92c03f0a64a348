# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(row_block_fuzz DEPS sluice::core_entry)
