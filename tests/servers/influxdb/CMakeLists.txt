# SPDX-License-Identifier: Apache-2.0
sluice_catalogue_test()
foreach(name source rows readings versions)
  sluice_python_test(Influxdb.${name} ${name}_test.py PYTHON /usr/bin/python3
    WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endforeach()
