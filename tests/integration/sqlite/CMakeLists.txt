# SPDX-License-Identifier: Apache-2.0
sluice_python_test(Sqlite.files sqlite_test.py ARGS ${CMAKE_BINARY_DIR} Files)
sluice_python_test(Sqlite.tables sqlite_test.py ARGS ${CMAKE_BINARY_DIR} Tables Exports Changes)
sluice_python_test(Sqlite.databases sqlite_test.py ARGS ${CMAKE_BINARY_DIR} Databases)
