# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(csv_fuzz DEPS sluice_readers)
