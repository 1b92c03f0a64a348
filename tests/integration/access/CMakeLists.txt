# SPDX-License-Identifier: Apache-2.0
foreach(name routes credentials limits)
  sluice_python_test(Access.${name} ${name}_test.py)
endforeach()
sluice_python_test(Access.remote remote_test.py WRAPPER unshare --map-root-user --net)
sluice_python_test(Access.secrets secrets_test.py WRAPPER unshare --map-root-user --net)
sluice_python_test(Access.kafka_network kafka_network_test.py PYTHON /usr/bin/python3 WRAPPER unshare --map-root-user --net)
