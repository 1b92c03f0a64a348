# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(schemas_fuzz DEPS sluice::registry_schemas sluice::sdk_pure)
