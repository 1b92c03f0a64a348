# SPDX-License-Identifier: Apache-2.0
foreach(name api cluster)
  sluice_python_test(Registry.${name} ${name}_test.py)
  set_tests_properties(Registry.${name} PROPERTIES LABELS integration TIMEOUT 600)
endforeach()
