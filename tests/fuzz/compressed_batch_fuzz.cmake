# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(compressed_batch_fuzz DEPS sluice::core_entry)
