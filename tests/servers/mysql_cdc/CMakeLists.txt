# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmariadb)
foreach(flavor IN ITEMS mariadb 8.4 9)
  foreach(name IN ITEMS stream tables values)
    sluice_python_test(MysqlCdc_${flavor}.${name} ${name}_test.py PYTHON /usr/bin/python3 WRAPPER SLUICE_TEST_MYSQL=${flavor})
    set_tests_properties(MysqlCdc_${flavor}.${name} PROPERTIES LABELS servers TIMEOUT 900)
  endforeach()
endforeach()
