# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(core/bus sluice::core_bus)
