# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Kafka.schema_registry registry_test.py PYTHON ${CMAKE_CURRENT_SOURCE_DIR}/python.sh)
