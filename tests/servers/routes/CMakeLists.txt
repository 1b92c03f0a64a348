# SPDX-License-Identifier: Apache-2.0
foreach(destination IN ITEMS clickhouse iceberg mongodb mysql opensearch parquet postgres sqlite)
  sluice_python_test(Routes.${destination} routes_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${destination}
    WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endforeach()
