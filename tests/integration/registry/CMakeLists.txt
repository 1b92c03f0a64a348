# SPDX-License-Identifier: Apache-2.0
foreach(name api cluster)
  sluice_python_test(Registry.${name} ${name}_test.py)
endforeach()
