# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(connectors/rows sluice_rows)
