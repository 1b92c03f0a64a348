# SPDX-License-Identifier: Apache-2.0
foreach(name IN ITEMS append crash maintenance mirror post settings)
  sluice_python_test(Iceberg.${name} ${name}_test.py PYTHON /usr/bin/python3)
  set_tests_properties(Iceberg.${name} PROPERTIES LABELS servers TIMEOUT 900)
endforeach()
