# SPDX-License-Identifier: Apache-2.0
foreach(name state key_file cluster)
  sluice_python_test(Secrets.${name} ${name}_test.py)
endforeach()
