# SPDX-License-Identifier: Apache-2.0
function(sluice_conformance_test name)
  sluice_python_test(MirrorConformance.${name} conformance_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${ARGN}
    WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endfunction()

# The hosted runs below do not replace these. They use MySQL instead of MariaDB, and PostgreSQL without a superuser.
foreach(adapter IN ITEMS mysql postgres sqlite)
  foreach(source IN ITEMS mysql postgres)
    sluice_conformance_test(${adapter}_from_${source} ${adapter} --source ${source})
  endforeach()
endforeach()
foreach(adapter IN ITEMS clickhouse iceberg meilisearch mongodb opensearch)
  sluice_conformance_test(${adapter}_from_mysql ${adapter} --source mysql)
  sluice_conformance_test(${adapter}_with_cuts ${adapter} --source postgres --cuts)
endforeach()
foreach(adapter IN ITEMS mysql postgres)
  foreach(source IN ITEMS mysql postgres)
    sluice_conformance_test(hosted_${adapter}_from_${source} ${adapter} --source ${source} --hosted --cuts)
  endforeach()
  sluice_conformance_test(distant_${adapter}_from_postgres ${adapter} --source postgres --distant)
endforeach()

foreach(pair IN ITEMS clickhouse/postgres iceberg/postgres meilisearch/postgres mongodb/postgres mysql/postgres opensearch/postgres
                      postgres/mysql postgres/postgres sqlite/mysql sqlite/postgres)
  string(REPLACE / ";" arguments ${pair})
  string(REPLACE / _leftovers_from_ name ${pair})
  sluice_python_test(MirrorConformance.${name} leftovers_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${arguments}
    WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endforeach()

foreach(adapter IN ITEMS clickhouse iceberg mongodb mysql opensearch parquet postgres sqlite)
  sluice_python_test(Queries.${adapter} queries/query_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${adapter}
    WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endforeach()
