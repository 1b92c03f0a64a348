# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(type_text_fuzz DEPS sluice::sdk_pure)
