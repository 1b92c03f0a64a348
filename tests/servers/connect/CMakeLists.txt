# SPDX-License-Identifier: Apache-2.0

# sluice_connect_test(NAME [WRAPPER ...]): runs NAME_test.py as Connect.NAME.
function(sluice_connect_test name)
  sluice_python_test(Connect.${name} ${name}_test.py PYTHON /usr/bin/python3 ${ARGN})
endfunction()

sluice_connect_test(elasticsearch)
sluice_connect_test(forwarding)
sluice_connect_test(logins)

# It reads Parquet with the pyarrow of tests/servers/parquet.
sluice_python_test(Connect.s3 s3_test.py PYTHON ${CMAKE_SOURCE_DIR}/tests/servers/parquet/python.sh)
sluice_connect_test(debezium WRAPPER unshare --net)
sluice_connect_test(mongodb)
sluice_connect_test(mongodb_source)
sluice_connect_test(mongodb_unwrap)
sluice_connect_test(versions)
sluice_connect_test(avro)
sluice_connect_test(rest)
sluice_connect_test(databases)
sluice_connect_test(jdbc)
sluice_connect_test(file_mqtt)
sluice_connect_test(post)
sluice_connect_test(tutorial)
sluice_connect_test(stack WRAPPER unshare --net)
sluice_connect_test(iceberg)
sluice_connect_test(clickhouse)
