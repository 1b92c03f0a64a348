# SPDX-License-Identifier: Apache-2.0
foreach(name IN ITEMS append blocks crash hosted maintenance mirror post settings setup types upgrade)
  sluice_python_test(Iceberg.${name} ${name}_test.py PYTHON /usr/bin/python3)
endforeach()
