# SPDX-License-Identifier: Apache-2.0
add_test(NAME Api.schemathesis
         COMMAND unshare --map-root-user --net ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/openapi_test.py ${CMAKE_BINARY_DIR})
set_tests_properties(Api.schemathesis PROPERTIES LABELS servers TIMEOUT 900)
