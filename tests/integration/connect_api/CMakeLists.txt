# SPDX-License-Identifier: Apache-2.0
foreach(name api cluster entrances forwarding_rules hints)
  sluice_python_test(ConnectApi.${name} ${name}_test.py PYTHON /usr/bin/python3)
endforeach()
sluice_python_test(ConnectApi.listeners listeners_test.py WRAPPER unshare --map-root-user --net)
