# SPDX-License-Identifier: Apache-2.0
foreach(name api cluster entrances listeners)
  sluice_python_test(ConnectApi.${name} ${name}_test.py PYTHON /usr/bin/python3)
endforeach()
