# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq libmariadb libcrypto libzstd pugixml)
sluice_python_test(Copy.commands commands_test.py PYTHON /usr/bin/python3)
sluice_python_test(Copy.round_trip round_trip_test.py PYTHON /usr/bin/python3
  WRAPPER PYTHONPATH=${CMAKE_SOURCE_DIR}:${CMAKE_SOURCE_DIR}/sdk/python PYTHONDONTWRITEBYTECODE=1)
sluice_python_test(Copy.stopped_follow stopped_follow_test.py PYTHON /usr/bin/python3)
sluice_python_test(Copy.move move_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} OneOff)
sluice_python_test(Copy.move_followed move_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} Followed)
sluice_python_test(Copy.move_roles move_roles_test.py PYTHON /usr/bin/python3)
sluice_python_test(Copy.move_software move_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} OtherSoftware)
foreach(group IN ITEMS ClickHouse MongoDB OpenSearch)
  string(TOLOWER ${group} name)
  sluice_python_test(Copy.${name} destinations_test.py PYTHON /usr/bin/python3 ARGS ${CMAKE_BINARY_DIR} ${group})
endforeach()
