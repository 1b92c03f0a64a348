# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(format_fuzz DEPS sluice::module_formats)
