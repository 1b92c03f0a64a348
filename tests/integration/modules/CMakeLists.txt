# SPDX-License-Identifier: Apache-2.0
sluice_program(sluice-without-modules)
sluice_only_in(test_helpers sluice-without-modules)
sluice_python_test(Modules.absent absent_test.py)
