# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Taps.real real_test.py PYTHON /usr/bin/python3)
