# SPDX-License-Identifier: Apache-2.0
function(sluice_matrix_test name file)
  sluice_python_test(${name} ${file} PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${ARGN}
    WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endfunction()

sluice_matrix_test(Matrix.local matrix_test.py local Coverage)
foreach(group IN ITEMS amqp clickhouse delta http iceberg kafka listeners meilisearch mongodb mysql opensearch otlp parquet postgres queues s3 sqlite)
  sluice_matrix_test(Matrix.${group} matrix_test.py ${group})
endforeach()

sluice_matrix_test(Matrix.source_types source_types_test.py)

foreach(group IN ITEMS amqp clickhouse kafka mongodb mysql queues s3)
  sluice_matrix_test(Urls.${group} urls_test.py -k ${group})
endforeach()

sluice_matrix_test(ProxyFaults.coverage recovery_test.py Coverage)
sluice_matrix_test(RoundTrips.coverage trips_test.py Coverage)
foreach(group IN ITEMS amqp clickhouse delta http iceberg kafka loki meilisearch mongodb mysql nats opensearch otlp postgres queues s3)
  sluice_matrix_test(ProxyFaults.${group} recovery_test.py ${group})
  sluice_matrix_test(RoundTrips.${group} trips_test.py ${group})
endforeach()
foreach(class IN ITEMS Clickhouse Mysql Postgres S3)
  string(TOLOWER ${class} group)
  sluice_matrix_test(ProxyFaults.${group}_cases recovery_cases_test.py ${class})
endforeach()

sluice_python_test(Matrix.settings settings_test.py)
sluice_python_test(Matrix.added_sinks added_sinks_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
