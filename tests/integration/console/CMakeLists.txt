# SPDX-License-Identifier: Apache-2.0
# The web console in headless Chromium. Debian's Selenium is visible only to Debian's interpreter.
sluice_python_test(Console.browser console_test.py PYTHON /usr/bin/python3)
sluice_python_test(Console.jobs jobs_test.py PYTHON /usr/bin/python3)
