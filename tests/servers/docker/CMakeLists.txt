# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Docker.logs logs_test.py)
sluice_python_test(Docker.post post_test.py)
