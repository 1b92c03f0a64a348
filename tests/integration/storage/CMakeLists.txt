# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Storage.full_disk full_disk_test.py WRAPPER unshare --map-root-user --mount)
sluice_python_test(Storage.disk_budget disk_budget_test.py WRAPPER unshare --mount)
sluice_python_test(Storage.clock clock_test.py)
sluice_python_test(Storage.deletion deletion_test.py)
