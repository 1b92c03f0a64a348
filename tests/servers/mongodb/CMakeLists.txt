# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libmongoc-1.0)
sluice_server_gtest(mongodb_sink sink_test.cpp)
sluice_catalogue_test()
sluice_python_test(Mongodb.types types_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
foreach(name IN ITEMS failover mirror)
  sluice_python_test(Mongodb.${name} ${name}_test.py PYTHON /usr/bin/python3
    WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
endforeach()
