# SPDX-License-Identifier: Apache-2.0
foreach(protocol IN ITEMS beats forward lines)
  sluice_server_gtest(${protocol}_source ${protocol}_test.cpp)
endforeach()
sluice_catalogue_test()
sluice_python_test(Listeners.jobs jobs_test.py PYTHON /usr/bin/python3)
sluice_python_test(ProxyFaults.listeners recovery_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
