# SPDX-License-Identifier: Apache-2.0
foreach(name api cluster)
  sluice_python_test(ConnectApi.${name} ${name}_test.py PYTHON /usr/bin/python3)
  set_tests_properties(ConnectApi.${name} PROPERTIES LABELS integration TIMEOUT 600)
endforeach()
