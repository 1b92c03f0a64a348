# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq libmariadb)

# Only Debian's interpreter finds psycopg2.
sluice_python_test(Load.row_tables row_tables_test.py PYTHON /usr/bin/python3)
sluice_python_test(Load.full_schema full_schema_test.py PYTHON /usr/bin/python3)
