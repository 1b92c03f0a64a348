# SPDX-License-Identifier: Apache-2.0

# sluice_connect_test(NAME): runs NAME_test.py as Connect.NAME.
function(sluice_connect_test name)
  sluice_python_test(Connect.${name} ${name}_test.py PYTHON /usr/bin/python3)
  set_tests_properties(Connect.${name} PROPERTIES LABELS servers TIMEOUT 900)
endfunction()

