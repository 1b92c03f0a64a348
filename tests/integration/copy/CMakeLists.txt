# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq libcrypto libzstd pugixml)
foreach(group IN ITEMS Files Interruptions Databases)
  string(TOLOWER ${group} name)
  sluice_python_test(Copy.${name} copy_test.py ARGS ${CMAKE_BINARY_DIR} ${group})
endforeach()
sluice_python_test(Copy.schemes schemes_test.py)
