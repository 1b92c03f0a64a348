# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(line_decoder_fuzz DEPS sluice::sdk_pure)
