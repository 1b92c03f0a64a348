# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Meilisearch.sink sink_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
sluice_python_test(Meilisearch.mirror mirror_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
sluice_python_test(Meilisearch.post post_test.py)
