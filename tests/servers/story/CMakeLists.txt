# SPDX-License-Identifier: Apache-2.0
foreach(group IN ITEMS amqp clickhouse delta http iceberg influxdb kafka listeners local loki meilisearch mongodb mysql nats opensearch otlp parquet postgres queues s3 sqlite)
  sluice_python_test(Story.${group} story_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${group} Coverage
    WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endforeach()
foreach(group IN ITEMS mysql postgres sqlite)
  sluice_python_test(WholeRows.${group} whole_rows_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${group}
    WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endforeach()
