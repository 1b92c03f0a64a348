# SPDX-License-Identifier: Apache-2.0
foreach(name routes credentials)
  add_test(NAME Access.${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${CMAKE_BINARY_DIR})
endforeach()
add_test(NAME Access.remote
         COMMAND unshare --map-root-user --net ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/remote_test.py ${CMAKE_BINARY_DIR})
set_tests_properties(Access.routes Access.credentials Access.remote PROPERTIES LABELS integration TIMEOUT 300)
