# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(definition_fuzz DEPS sluice::runtime_definitions)
