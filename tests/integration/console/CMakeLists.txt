# SPDX-License-Identifier: Apache-2.0
# The web console in headless Chromium. Debian's Selenium is visible only to Debian's interpreter.
add_test(NAME Console.browser COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/console_test.py ${CMAKE_BINARY_DIR} ${CMAKE_SOURCE_DIR})
set_tests_properties(Console.browser PROPERTIES LABELS "integration" TIMEOUT 600)
