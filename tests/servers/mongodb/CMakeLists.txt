# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmongoc-1.0)
sluice_server_gtest(mongodb_sink sink_test.cpp)
sluice_catalogue_test()
sluice_python_test(Mongodb.types types_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
set(with_sdk PYTHON /usr/bin/python3 WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
sluice_python_test(Mongodb.mirror mirror_test.py ${with_sdk})
sluice_python_test(Mongodb.failover failover_test.py ${with_sdk} ARGS ${CMAKE_BINARY_DIR} Failover.test_short)
sluice_python_test(Mongodb.sharded failover_test.py ${with_sdk} ARGS ${CMAKE_BINARY_DIR} Sharded)
sluice_python_test(Mongodb.lagging_secondary failover_test.py ${with_sdk} ARGS ${CMAKE_BINARY_DIR} LaggingSecondary)
set(suite_test_timeout 1500)
sluice_python_test(Mongodb.failover_long failover_test.py ${with_sdk} ARGS ${CMAKE_BINARY_DIR} Failover.test_long)
