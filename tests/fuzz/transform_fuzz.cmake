# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(transform_fuzz DEPS sluice::runtime_transform sluice::sdk_pure)
