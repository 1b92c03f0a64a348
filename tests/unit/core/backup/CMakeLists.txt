# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(core/backup sluice::core_backup sluice::core_client)
