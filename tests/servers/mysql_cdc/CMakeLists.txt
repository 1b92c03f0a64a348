# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmariadb)
# Every module but old_server_test passes on every server since MySQL 8. To save time, the suite runs a selection; SLUICE_TEST_MYSQL chooses the server of a run by hand.
function(mysql_cdc_tests flavor)
  foreach(module IN LISTS ARGN)
    string(REGEX REPLACE "_test$" "" name ${module})
    sluice_python_test(MysqlCdc_${flavor}.${name} ${module}.py PYTHON /usr/bin/python3 WRAPPER SLUICE_TEST_MYSQL=${flavor} SLUICE_TEST_TIMEOUT=120)
  endforeach()
endfunction()

mysql_cdc_tests(mariadb kills_test random_migrations stream_test tables_test values_test access_test columns_test health_test
                stock_test routine_test percona_test random_cascades verify_test cutover_test snapshot_only_test snapshot_blocks_test
                stages_test managed_test chunks_test)
mysql_cdc_tests(8.4 kills_test stream_test reported_test access_test columns_test health_test stock_test routine_test cascades_test verify_test
                cutover_test snapshot_only_test stages_test managed_test exactness_test chunks_test)
mysql_cdc_tests(5.7 old_server_test)
mysql_cdc_tests(9 random_migrations tables_test values_test)
# MySQL's default settings: no GTIDs, and no column names in the log.
sluice_python_test(MysqlCdc_stock.random_migrations random_migrations.py PYTHON /usr/bin/python3
                   WRAPPER SLUICE_TEST_MYSQL=8.4 SLUICE_TEST_MYSQL_STOCK=1 SLUICE_TEST_TIMEOUT=120)
