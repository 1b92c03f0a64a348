# SPDX-License-Identifier: Apache-2.0
sluice_test(unit_runtime_changes LABELS unit DEPS sluice::runtime_changes)
