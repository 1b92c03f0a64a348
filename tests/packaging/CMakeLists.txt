# SPDX-License-Identifier: Apache-2.0
add_test(NAME Packaging.setup COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/setup_test.py)
add_test(NAME Packaging.quickstart_input COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/quickstart_input_test.py)
set_tests_properties(Packaging.setup Packaging.quickstart_input PROPERTIES LABELS integration TIMEOUT 300)
