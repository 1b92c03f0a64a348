# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Upgrades.upgrade upgrade_test.py)
sluice_python_test(Upgrades.python_names python_names_test.py)
