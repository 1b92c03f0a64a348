# SPDX-License-Identifier: Apache-2.0
add_test(NAME Upgrade.rolling COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/rolling_test.py ${CMAKE_BINARY_DIR})
set_tests_properties(Upgrade.rolling PROPERTIES LABELS servers TIMEOUT 1500)
