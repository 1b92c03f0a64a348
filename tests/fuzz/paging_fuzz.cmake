# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(paging_fuzz DEPS sluice::sdk)
