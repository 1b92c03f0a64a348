# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(registry_fuzz DEPS sluice::module_formats)
