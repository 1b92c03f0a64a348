# SPDX-License-Identifier: Apache-2.0
foreach(adapter IN ITEMS clickhouse iceberg mongodb mysql opensearch postgres sqlite)
  foreach(source IN ITEMS mysql postgres)
    set(name MirrorConformance.${adapter}_from_${source})
    sluice_python_test(${name} conformance_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${adapter} --source ${source}
      WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
  endforeach()
endforeach()

foreach(adapter IN ITEMS clickhouse iceberg mongodb mysql opensearch parquet postgres sqlite)
  sluice_python_test(Queries.${adapter} queries/query_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${adapter}
    WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endforeach()
