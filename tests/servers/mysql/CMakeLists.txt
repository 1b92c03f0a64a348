# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmariadb)
sluice_server_gtest(mysql_sink sink_test.cpp)
sluice_catalogue_test()

# Only Debian's interpreter finds psycopg2.
foreach(name mirror mirror_crash mirror_random polling verify)
  sluice_python_test(Mysql.${name} ${name}_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR})
endforeach()
sluice_python_test(Mysql.mirror_misfits misfits_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR})
foreach(name target_safety routine_work round_trips open_transaction)
  sluice_python_test(Mysql.${name} ${name}_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR})
endforeach()
sluice_python_test(Mysql.open_transaction_8.4 open_transaction_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR}
  WRAPPER SLUICE_TEST_MYSQL=8.4)
