# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(parquet_fuzz DEPS sluice_columnar)
