# SPDX-License-Identifier: Apache-2.0
function(sluice_matrix_test group)
  sluice_python_test(Matrix.${group} matrix_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${group} ${ARGN}
    WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endfunction()

sluice_matrix_test(local Coverage)
foreach(group IN ITEMS clickhouse http iceberg kafka mongodb mysql opensearch parquet postgres queues s3)
  sluice_matrix_test(${group})
endforeach()

sluice_python_test(Matrix.settings settings_test.py)
sluice_python_test(Matrix.added_sinks added_sinks_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
