# SPDX-License-Identifier: Apache-2.0
sluice_require_libraries(libpq libmariadb libcrypto libzstd pugixml)
sluice_python_test(Copy.commands commands_test.py PYTHON /usr/bin/python3)
sluice_python_test(Copy.stopped_follow stopped_follow_test.py PYTHON /usr/bin/python3)
