# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(json_cells_fuzz DEPS sluice_readers)
