# SPDX-License-Identifier: Apache-2.0
sluice_catalogue_test()
sluice_python_test(OpenSearch.typed_indexes typed_indexes_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
sluice_python_test(OpenSearch.source source_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
sluice_python_test(OpenSearch.rows rows_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)

# sluice_elasticsearch_test(NAME FILE ARGUMENT...): a test of OpenSearch, on Elasticsearch itself.
function(sluice_elasticsearch_test name file)
  sluice_python_test(Elasticsearch.${name} ${file} PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${ARGN}
    WRAPPER SLUICE_TEST_SEARCH=elasticsearch PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endfunction()

sluice_elasticsearch_test(catalogue ../catalogue_test.py opensearch poison mirrors_postgres tls)
sluice_elasticsearch_test(conformance ../mirror_conformance/conformance_test.py opensearch --source postgres)
sluice_elasticsearch_test(source source_test.py)
sluice_elasticsearch_test(rows rows_test.py)
sluice_elasticsearch_test(copy ../copy/destinations_test.py OpenSearch)
