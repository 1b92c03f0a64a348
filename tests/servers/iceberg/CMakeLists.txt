# SPDX-License-Identifier: Apache-2.0
foreach(name IN ITEMS append crash maintenance mirror post settings)
  sluice_python_test(Iceberg.${name} ${name}_test.py PYTHON /usr/bin/python3)
endforeach()
