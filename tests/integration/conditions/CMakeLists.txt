# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Conditions.lasting lasting_test.py)
