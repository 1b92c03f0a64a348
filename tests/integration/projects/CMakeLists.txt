# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Projects.python python_test.py)
