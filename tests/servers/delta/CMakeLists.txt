# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Delta.sink sink_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
