# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(runtime/registry_schemas sluice::registry_schemas)
