# SPDX-License-Identifier: Apache-2.0
# The test imports a package that install.sh installed for this interpreter.
add_test(NAME Api.schemathesis
         COMMAND unshare --map-root-user --net /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/openapi_test.py ${CMAKE_BINARY_DIR})
set_tests_properties(Api.schemathesis PROPERTIES LABELS servers TIMEOUT 900)
