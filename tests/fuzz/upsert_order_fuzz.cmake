# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(upsert_order_fuzz DEPS sluice::sdk_mirror)
