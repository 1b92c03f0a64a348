# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Registry.clients clients_test.py PYTHON ${CMAKE_CURRENT_SOURCE_DIR}/../schema_registry/python.sh)
